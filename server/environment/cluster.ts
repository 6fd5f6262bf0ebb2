import { Effect, Redacted, Result } from "effect"
import { checkSecret, type ClusterOptions, parseAddress, parseListen } from "../../core/cluster/options.ts"
import { type Parsed, readVariable } from "./reader.ts"
import { currentToken } from "./token-file.ts"
import type { Database } from "./values.ts"

const ADDRESS = "BLOCKWATCHER_CLUSTER_ADDRESS"
const LISTEN = "BLOCKWATCHER_CLUSTER_LISTEN"
const SECRET = "BLOCKWATCHER_CLUSTER_SECRET"

export const CLUSTER_VARIABLES = [ADDRESS, LISTEN, SECRET]

const parseSecret = (text: string) => Result.flatMap(currentToken(Redacted.make(text)), checkSecret)

/** Reads the cluster's variables, and adds what is wrong with them to `problems`. */
export const readCluster = Effect.fnUntraced(function* (problems: Array<string>, database: Database) {
  const isInvalid = (name: string) => problems.some((problem) => problem.startsWith(`${name} is `))
  const read = (name: string, check: (text: string) => Parsed<unknown>) =>
    readVariable<string | undefined>(problems, {
      name,
      parse: (text) => Result.map(check(text), () => text),
      byDefault: undefined,
      shown: (text) => (name === SECRET ? "a value that is not shown" : JSON.stringify(text)),
    })
  const address = yield* read(ADDRESS, parseAddress)
  const listen = yield* read(LISTEN, parseListen)
  const secret = yield* read(SECRET, parseSecret)
  if (address === undefined && !isInvalid(ADDRESS)) {
    if (listen !== undefined || secret !== undefined) {
      yield* Effect.logWarning(`this server does not join a cluster, because ${ADDRESS} is not set`)
    }
    return undefined
  }
  if (database.kind !== "postgres" && !isInvalid("BLOCKWATCHER_DATABASE_URL")) {
    problems.push(`${ADDRESS} needs PostgreSQL: set BLOCKWATCHER_DATABASE_URL to the database that the servers share`)
  }
  if (secret === undefined && !isInvalid(SECRET)) {
    problems.push(`${ADDRESS} needs a secret: set the same ${SECRET} on every server, from \`openssl rand -hex 32\``)
  }
  if (address === undefined || secret === undefined) return undefined
  return { address, listen, secret: Redacted.make(secret) } satisfies ClusterOptions
})
