/** The address for messages: host and database name, without user, password and parameters. */
export const shownAddress = (url: string): string => {
  if (!URL.canParse(url)) return "postgres:"
  const { host, pathname, searchParams } = new URL(url)
  return `postgres://${host === "" ? (searchParams.get("host") ?? "") : host}${pathname}`
}

/** The database name in a URL, or an empty string. */
export const databaseName = (url: string): string =>
  URL.canParse(url) ? decodeURIComponent(new URL(url).pathname.slice(1)) : ""
