import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Actor, Feed } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { calm, EDGE, makeAlerting } from "../../flow/silences/alerting.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "./databases.ts"

it.live("a restore keeps acknowledgements and spared matches, and refuses a bound from before it", () =>
  Effect.gen(function* () {
    const database = onSqlite(yield* newPath)
    const alerting = yield* makeAlerting(database, { severity: "critical" })
    const feed = () => Context.get(alerting.running().runtime, Feed)
    yield* alerting.mine(1, 2, 3)
    yield* alerting.mine(4)
    const { id } = (yield* alerting.shown)[0]!.match
    const { storage, owner } = alerting.running()
    const kept = { journalDepth: 0, feedRetention: 0, actionRetention: 0, limit: 100, isCritical: () => true }
    while (yield* storage.prune(owner(), kept));
    assert.lengthOf(yield* alerting.shown, 1)
    yield* feed().acknowledge({ match: id }).pipe(Effect.provideService(Actor, "Ada"))
    const { cursor } = yield* feed().unacknowledged()
    yield* alerting.stop

    const restored = yield* onNewPostgres
    yield* restore(restored, yield* backUp(database), "auto")
    yield* alerting.start(restored)
    const { items } = yield* feed().matches({ last: 3 })
    const [oldest] = (yield* feed().matches({ last: 3, before: items[0]!.cursor })).items
    assert.strictEqual((yield* feed().acknowledgements([oldest!.match]))[0]!.acknowledgement?.by, "Ada")
    assert.strictEqual((yield* Effect.flip(feed().acknowledge({ upTo: cursor })))._tag, "StalePosition")
    assert.strictEqual(yield* feed().acknowledge({ upTo: (yield* feed().unacknowledged()).cursor }), 3)
  }),
)

for (const [name, make] of Object.entries({ SQLite: Effect.map(newPath, onSqlite), PostgreSQL: onNewPostgres })) {
  it.live(
    `an open alert keeps and takes an acknowledgement after its match is pruned, on ${name}`,
    () =>
      Effect.gen(function* () {
        const database = yield* make
        const alerting = yield* makeAlerting(database, EDGE)
        const feed = () => Context.get(alerting.running().runtime, Feed)
        const open = Effect.suspend(() => Effect.map(feed().alerts({}), ({ items }) => items.map(({ match }) => match)))
        const states = Effect.flatMap(open, (matches) => feed().acknowledgements(matches)).pipe(
          Effect.map((all) =>
            all.map(({ acknowledgement, isNeeded }) => (isNeeded ? "needed" : acknowledgement?.comment)),
          ),
        )
        yield* alerting.mine(1, 2, 3)
        yield* alerting.mine()
        const [first, second] = (yield* open).map(({ id }) => id) as [string, string]
        yield* feed().acknowledge({ match: first, comment: "before" })
        yield* alerting.prune
        assert.isNull(yield* alerting.running().storage.matchById(first))
        assert.deepStrictEqual(yield* states, ["before", "needed", "needed"])
        assert.strictEqual(yield* feed().acknowledge({ match: first, comment: "again" }), 0)
        assert.strictEqual(yield* feed().acknowledge({ match: second, comment: "after" }), 1)
        yield* alerting.mine(1, calm(2))
        yield* alerting.fork(2, 1, 2)
        assert.deepStrictEqual(yield* states, ["before", "after", "needed"])
        yield* alerting.stop

        const moved = onSqlite(yield* newPath)
        yield* restore(moved, yield* backUp(database), "move")
        yield* alerting.start(moved)
        yield* alerting.mine(calm(1), 1)
        yield* alerting.mine()
        yield* alerting.prune
        assert.deepStrictEqual(yield* states, ["after", "needed", "needed"])
      }),
    { tags: [name] },
  )
}
