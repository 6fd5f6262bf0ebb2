import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphqlData } from "../../../support/graphql.ts"
import { startServe, writeFiles } from "../../../support/process.ts"
import { waitFor } from "../../../support/wait.ts"
import { startProject } from "./project.ts"

const OUTSIDE_A_WATCH = "Unless the address is in a watch"

it.live("add and the API list the blind spots that a watch closes only for an address outside one", () =>
  Effect.gen(function* () {
    const { cwd, token, add } = yield* startProject()
    const { url } = yield* startServe({}, { cwd })
    const ask = (query: string) => Effect.promise(() => graphqlData(url, query))
    const lists = Effect.gen(function* () {
      const text = yield* add(`${token} --preset large-mint --set amount=1e6`)
      const contracts = ask(`{ contracts(search: "${token}") { nodes { coverage { blindSpots } } } }`)
      const listed = yield* waitFor("the contract is listed", contracts, (data) => data.contracts.nodes.length > 0)
      const { inspectAddress } = yield* ask(`{ inspectAddress(network: "n", address: "${token}") { blindSpots } }`)
      return [
        /^Not watched\n((?: .*\n)+)/m.exec(text)![1]!,
        inspectAddress.blindSpots.join("\n") as string,
        listed.contracts.nodes[0].coverage.blindSpots.join("\n") as string,
      ]
    })
    const outside = yield* lists

    const watch = { id: "ours", addresses: [{ network: "n", address: token.toLowerCase() }] }
    yield* writeFiles(cwd, { "seeds/watches/ours.json": watch })
    yield* waitFor("the watch is applied", ask("{ watches { id } }"), ({ watches }) => watches.length > 0)
    const inside = yield* lists

    for (const list of inside) {
      assert.notInclude(list, OUTSIDE_A_WATCH)
      assert.include(list, "NFTs")
    }
    assert.include(inside[0], "The watch ours does not update monitors that are in files")
    for (const list of outside) {
      assert.include(list, `${OUTSIDE_A_WATCH}, a later owner, admin or implementation is not`)
      assert.notInclude(list, "The watch ours")
    }
  }),
)
