import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DEFINED_KINDS } from "../../../core/definitions/catalog/stored-definitions.ts"
import { startApi } from "./api.ts"

it.live("the input of each resource can be put again, with its masks, and changes nothing", () =>
  Effect.gen(function* () {
    const api = yield* startApi()
    for (const kind of DEFINED_KINDS) {
      const stored = yield* api.read(kind)
      assert.notInclude(JSON.stringify(stored), "/key")
      assert.deepStrictEqual(yield* api.put(kind, stored.input), stored)
    }
  }),
)

it.live("nodes are those of the edges, and cost as much", () =>
  Effect.gen(function* () {
    const api = yield* startApi()
    for (const [connection, field] of [
      ["searchMonitors", "id"],
      ["auditLog", "resource"],
      ["contracts", "address"],
    ]) {
      const { nodes, edges } = yield* api.query(`${connection} { nodes { ${field} } edges { node { ${field} } } }`)
      assert.isNotEmpty(nodes)
      assert.deepStrictEqual(
        nodes,
        edges.map(({ node }: { node: object }) => node),
      )
    }
    const events = Array.from({ length: 10 }, (_, i) => `event${i}: event`).join(" ")
    for (const items of [`nodes { ${events} }`, `edges { node { ${events} } }`]) {
      yield* api.query(`matches(first: 100) { ${items} }`)
      const { errors } = yield* api.send(`{ matches(first: 1000) { ${items} } }`)
      assert.strictEqual(errors[0]?.extensions?.code, "TOO_COMPLEX")
    }
  }),
)

it.live("plugins takes a name in either spelling", () =>
  Effect.gen(function* () {
    const api = yield* startApi()
    for (const name of ["evm-rpc", "evm_rpc"])
      assert.deepStrictEqual(yield* api.query(`plugins(name: "${name}") { name }`), [{ name: "evm-rpc" }])
    assert.isEmpty(yield* api.query('plugins(name: "evm") { name }'))
  }),
)
