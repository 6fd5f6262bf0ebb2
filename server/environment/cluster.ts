import { Effect, Redacted, Result } from "effect"
import { SkipsSecrets } from "../../core/plugin/for-server.ts"
import { checkSecret, type ClusterOptions, parseAddress, parseListen } from "../../core/runtime/cluster/for-server.ts"
import { type Parsed, readVariable, type Variable } from "./reader.ts"
import { readSecret } from "./secret-file.ts"
import { currentToken } from "./token-file.ts"
import type { Database } from "./values.ts"

const ADDRESS = "BLOCKWATCHER_CLUSTER_ADDRESS"
const LISTEN = "BLOCKWATCHER_CLUSTER_LISTEN"
const SECRET = "BLOCKWATCHER_CLUSTER_SECRET"

const parseSecret = (text: string) => Result.flatMap(currentToken(Redacted.make(text)), checkSecret)

/**
 * Reads the cluster's variables, and adds what is wrong with them to `problems`.
 *
 * @param database null if its variable is invalid
 */
export const readCluster = Effect.fnUntraced(function* (
  problems: Array<string>,
  ignored: Map<string, string>,
  database: Database | null,
) {
  const invalid = new Set<string>()
  const variable = (name: string, check: (text: string) => Parsed<unknown>): Variable<string | undefined> => ({
    name,
    parse: (text) => Result.map(check(text), () => text),
    byDefault: undefined,
    shown: (text) => (name === SECRET ? "a value that is not shown" : JSON.stringify(text)),
    onInvalid: () => invalid.add(name),
  })
  const address = yield* readVariable(problems, variable(ADDRESS, parseAddress))
  const listen = yield* readVariable(problems, variable(LISTEN, parseListen))
  const skipsSecrets = yield* SkipsSecrets
  const secret = skipsSecrets
    ? undefined
    : yield* readSecret(problems, ignored, { ...variable(SECRET, parseSecret), isShared: true })
  if (address === undefined && !invalid.has(ADDRESS)) {
    if (listen !== undefined || secret !== undefined) {
      yield* Effect.logWarning(`this server does not join a cluster, because ${ADDRESS} is not set`)
    }
    return undefined
  }
  if (database !== null && database.kind !== "postgres") {
    problems.push(`${ADDRESS} needs PostgreSQL: set BLOCKWATCHER_DATABASE_URL to the database that the servers share`)
  }
  if (secret === undefined && !invalid.has(SECRET) && !skipsSecrets) {
    problems.push(`${ADDRESS} needs a secret: set the same ${SECRET} on every server, from \`openssl rand -hex 32\``)
  }
  if (address === undefined || secret === undefined) return undefined
  return { address, listen, secret: Redacted.make(secret) } satisfies ClusterOptions
})
