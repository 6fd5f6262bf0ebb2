import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { SeedFile } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { waitFor } from "../../../support/wait.ts"
import { makeHarness } from "./harness.ts"

const postgres = postgresServer()

const file = (kind: SeedFile["kind"], definitions: ReadonlyArray<object>): SeedFile => ({
  kind,
  path: `${kind}s/all.json`,
  text: JSON.stringify(definitions),
})

const folder = (networks: ReadonlyArray<string>, sink: string) => [
  file(
    "network",
    networks.map((id) => ({ id, module: "scripted", config: {} })),
  ),
  file("sink", [{ id: sink, module: "host:receiver", config: {} }]),
  file(
    "monitor",
    networks.map((id) => ({ id, network: id, selector: { name: "Transfer" }, sinks: [sink] })),
  ),
]

it.live("one server of a cluster prunes the networks of all, and replaces a sink that they use", () =>
  Effect.gen(function* () {
    const { start, mine, delivered, spreadOver, networks, violations, repeats } = yield* makeHarness(postgres.server, 4)
    const [a, b] = [yield* start(), yield* start()]
    yield* spreadOver(a, b)
    const reach = (block: number) =>
      waitFor("the checkpoints", a.resources.networks, (all) =>
        all.every(({ checkpoint }) => checkpoint?.cursor.primary === block),
      )
    yield* a.resources.applySeeds(folder(networks, "old"))
    mine(2)
    yield* reach(2)
    yield* b.resources.applySeeds(folder(networks, "new"), { prune: true })
    mine(2)
    yield* delivered
    yield* reach(4)

    const kept = [a.owned()[0]!, b.owned()[0]!].toSorted()
    const { changes } = yield* a.resources.applySeeds(folder(kept, "new"), { prune: true })
    assert.lengthOf(changes, 4)
    for (const { resources } of [a, b]) {
      const ids = Effect.map(resources.networks, (all) => all.map(({ id }) => id).toSorted())
      yield* waitFor("the networks are gone", ids, (left) => left.join() === kept.join())
      assert.sameMembers(
        (yield* resources.sinks).map(({ id }) => id),
        ["new", "receiver"],
      )
      assert.strictEqual(resources.seedFileOf("sink", "new"), "sinks/all.json")
    }
    mine(1)
    yield* reach(5)
    assert.deepStrictEqual([violations, repeats()], [[], 0])
  }),
)
