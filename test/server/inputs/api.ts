import { assert } from "@effect/vitest"
import { Effect, String as Strings } from "effect"
import type { DefinedKind } from "../../../core/definitions/catalog/stored-definitions.ts"
import { builtInDirectories } from "../../../core/plugin/loader/builtin.ts"
import { graphql, type GraphqlResult } from "../../support/graphql.ts"
import { FAR_FUTURE } from "../../support/routing.ts"
import { resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { serve } from "../access/support.ts"

export const VAULT = `0x${"11".repeat(20)}`
export const PAUSED = "event Paused(address account)"

/** Nothing listens on this port, which only root could bind. */
export const NOWHERE = "http://127.0.0.1:1"

const network = (id: string) => ({
  id,
  module: "evm-rpc",
  config: { chain_id: 1, urls: [`${NOWHERE}/key`], abi_services: false },
})

/** One resource of each kind with the id "x", and some that they refer to. */
export const RESOURCES = {
  networks: [network("x"), network("other")],
  sinks: [
    { id: "x", module: "webhook", config: { url: `${NOWHERE}/key` }, confirmations: 12, concurrency: 2 },
    { id: "chat", module: "slack", config: { token: "xoxb-1", channel: "#a", api_url: NOWHERE } },
  ],
  monitors: [
    {
      id: "x",
      network: "x",
      selector: { kind: "event", address: VAULT, event: PAUSED },
      severity: "critical",
      sinks: ["x"],
      gate: { type: "max_once", windowMs: 1000, by: "address" },
    },
    { id: "other", network: "other", selector: { kind: "block" }, sinks: ["x"] },
  ],
  routes: [{ id: "x", match: { severity: ["critical"] }, sinks: ["chat"], faults: true, faultSeverity: ["critical"] }],
  silences: [{ id: "x", match: { severity: ["info"], keys: ["a"] }, until: FAR_FUTURE }],
  watches: [{ id: "x", addresses: [{ network: "x", address: VAULT, name: "Vault", abi: [PAUSED] }] }],
} as const

const dataOf = ({ data, errors }: GraphqlResult<any>) => {
  assert.deepStrictEqual(errors, [])
  return data.result
}

/** Serves a runtime, and returns the means to call its API. */
export const apiOf = Effect.fnUntraced(function* (runtime: Runtime) {
  const url = yield* Effect.provideContext(serve({}), runtime)
  const send = (query: string, variables = {}) => Effect.promise(() => graphql(url, query, variables))
  const mutate = (verb: "put" | "update", kind: DefinedKind, input: object) => {
    const name = Strings.capitalize(kind)
    const type = `${name}${verb === "put" ? "" : "Update"}Input`
    return send(`mutation ($input: ${type}!) { result: ${verb}${name}(input: $input) { input revision } }`, { input })
  }
  const query = (field: string) => Effect.map(send(`{ result: ${field} }`), dataOf)
  return {
    url,
    resources: resourcesOf(runtime),
    send,
    query,
    mutate,
    read: (kind: DefinedKind, id = "x") => query(`${kind}(id: "${id}") { input revision }`),
    put: (kind: DefinedKind, input: object) => Effect.map(mutate("put", kind, { id: "x", ...input }), dataOf),
    update: (kind: DefinedKind, input: object) => Effect.map(mutate("update", kind, { id: "x", ...input }), dataOf),
    /** The code and message of the error that a mutation must give. */
    refusal: (verb: "put" | "update", kind: DefinedKind, input: object) =>
      Effect.map(mutate(verb, kind, { id: "x", ...input }), ({ errors: [error] }) => {
        assert.isDefined(error, `accepted: ${JSON.stringify(input)}`)
        return `${error.extensions?.code}: ${error.message}`
      }),
  }
})

export type Api = Effect.Success<ReturnType<typeof apiOf>>

/** Serves a runtime with the built-in plugins and `RESOURCES`, whose networks never start. */
export const startApi = (options: Parameters<typeof startRuntime>[0] = {}) =>
  Effect.flatMap(
    startRuntime({ pluginDirectories: builtInDirectories, startAfter: Effect.never, resources: RESOURCES, ...options }),
    apiOf,
  )
