import { Redacted } from "effect"
import { shownAddress } from "../../core/storage/postgres/address.ts"
import { tokenPath } from "../environment/token-file.ts"
import type { Database } from "../environment/values.ts"
import type { Environment } from "../environment.ts"
import { isLoopback } from "../http/guard.ts"

/** The database's location, without credentials. */
const locationOf = (database: Database): string => {
  if (database.kind === "memory") return "in memory, lost on exit"
  return database.kind === "sqlite" ? database.path : shownAddress(Redacted.value(database.url))
}

/** Shell code that expands to the token, so that the token itself is not printed. */
const tokenInShell = (setting: Redacted.Redacted): string =>
  tokenPath(setting) === null ? "$BLOCKWATCHER_API_TOKEN" : `$(tr -cd '[:graph:]' < "\${BLOCKWATCHER_API_TOKEN#file:}")`

/** The text printed once the server is up. */
export const banner = (input: {
  readonly url: string
  readonly environment: Environment
  readonly devnet?: { readonly urls: ReadonlyArray<string>; readonly token: string }
}): string => {
  const { url, environment, devnet } = input
  const { apiToken, tracing } = environment
  const lines = [
    "",
    `  blockwatcher is up: open ${url} in a browser`,
    "",
    "  Its tabs show an overview, live matches, retractions and a new monitor.",
    "  From a script:",
    `    curl ${url} -H 'content-type: application/json' \\`,
    ...(apiToken === null ? [] : [`      -H "authorization: Bearer ${tokenInShell(apiToken)}" \\`]),
    `      -d '{"query":"{ networks { id state } }"}'`,
    "",
    `  data     ${locationOf(environment.database)}`,
    `  seeds    ${environment.seedsDir ?? "none (BLOCKWATCHER_SEEDS_DIR)"}`,
    ...(devnet === undefined ? [] : [`  devnet   ${devnet.urls.join(", ")}`, `  token    contract ${devnet.token}`]),
    ...(tracing === null ? [] : [`  traces   ${tracing.endpoint.origin}${tracing.endpoint.pathname}`]),
    ...(apiToken === null ? [] : ["  access   by BLOCKWATCHER_API_TOKEN"]),
    ...(apiToken === null && !isLoopback(environment.host)
      ? [`  access   OPEN: anyone who can reach ${environment.host} can change everything; set BLOCKWATCHER_API_TOKEN`]
      : []),
    "  to stop  Ctrl-C",
    "",
  ]
  return lines.join("\n")
}
