import { GRAPHIQL_TOKEN_KEY } from "../../../http/graphiql-token-key.ts"

const KEY = `blockwatcher token ${location.pathname}`

/**
 * Runs an access to the browser's storage, and gives null if that is forbidden. The token then lasts until the page is
 * loaded again.
 */
const attempt = <A>(run: () => A): A | null => {
  try {
    return run()
  } catch {
    return null
  }
}

let token = attempt(() => sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY))

export const hasToken = (): boolean => token !== null

export const authorization = (): Record<string, string> => (token === null ? {} : { authorization: `Bearer ${token}` })

/** Keeps a token for this tab, or with `isRemembered` for this browser. Null forgets it, and GraphiQL's too. */
export const setToken = (value: string | null, isRemembered = false): void => {
  token = value
  attempt(() => {
    for (const storage of [sessionStorage, localStorage]) storage.removeItem(KEY)
    if (value === null) localStorage.removeItem(GRAPHIQL_TOKEN_KEY)
    else (isRemembered ? localStorage : sessionStorage).setItem(KEY, value)
  })
}
