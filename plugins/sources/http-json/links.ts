import { Result } from "effect"

/** A link of RFC 8288: its target, and its parameters up to the next comma outside quotes. */
const LINK = /<([^<>]*)>((?:"(?:[^"\\]|\\.)*"|[^",<])*)/g
const PARAMETER = /;\s*([^\s;="]+)\s*(?:=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s;]*)))?/g

/** The target with the relation `next` in a `Link` header. */
export const nextLink = (header: string): string | undefined => {
  for (const [, target, rest] of header.matchAll(LINK)) {
    const parameters = [...rest!.matchAll(PARAMETER)]
    const valueOf = (name: string) => {
      const found = parameters.find(([, key]) => key!.toLowerCase() === name)
      return found?.[2] ?? found?.[3] ?? ""
    }
    // A link with an anchor is about another resource.
    if (valueOf("anchor") === "" && valueOf("rel").toLowerCase().split(/\s+/).includes("next")) return target!.trim()
  }
  return undefined
}

/** Resolves the link to the next page; null if there is none. Fails with the reason. */
export const nextUrl = (link: unknown, current: URL): Result.Result<URL | null, string> => {
  if (link === undefined || link === null || link === "" || link === false) return Result.succeed(null)
  const url = typeof link === "string" ? URL.parse(link, current.href) : null
  if (url === null) return Result.fail("the link to the next page is not a URL")
  // The headers hold credentials for this origin only.
  if (url.origin !== current.origin) return Result.fail(`the next page is not at ${current.origin}, so it is not read`)
  return Result.succeed(Object.assign(url, { username: current.username, password: current.password, hash: "" }))
}
