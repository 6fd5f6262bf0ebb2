import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { faults } from "../../../../core/index.ts"
import { addresses, makeListNetwork } from "./list-network.ts"

it.live("a watched list that has lost all its members is a fault until it has one, also after a restart", () =>
  Effect.gen(function* () {
    const { start } = yield* makeListNetwork({ lists: { deposits: [], unused: ["a"] } })
    let server = yield* start()
    const shown = Effect.suspend(() => Effect.provideContext(faults, server.runtime)).pipe(
      Effect.map((all) =>
        all.flatMap(({ kind, resource, text }) => (kind === "monitor" ? `${resource}: ${text}` : [])),
      ),
    )
    yield* server.putList({ id: "unused", values: [] })
    assert.isEmpty(yield* shown)
    yield* server.putList({ id: "deposits", values: addresses(1, 2) })
    yield* server.putList({ id: "deposits", values: [] })
    assert.match((yield* shown).join(), /^paid: .*list "deposits" is empty/)
    yield* server.stop
    server = yield* start()
    assert.lengthOf(yield* shown, 1)
    yield* server.changeList("deposits", { add: addresses(1) })
    assert.isEmpty(yield* shown)
  }),
)
