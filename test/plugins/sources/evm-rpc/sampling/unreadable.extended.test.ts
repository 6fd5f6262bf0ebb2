import { DatabaseSync } from "node:sqlite"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { funds, ownMetrics, startFollower } from "../following/head-first/follower.ts"

it.effect.each([
  ["is cut off", "substr(value, 1, 20)"],
  ["has another shape", `'{"members":[]}'`],
  ["has a damaged note", `replace(value, '{', '{"peaks balance":"[[1]]",')`],
  ["has a damaged answer", `replace(value, ':"0x', ':"0y')`],
] as const)("a stored sample that %s is a fault, and its monitor goes on from a new baseline", ([, damaged]) =>
  Effect.gen(function* () {
    const { receiver, ...follower } = yield* startFollower({ monitors: [funds] })
    yield* follower.restart(() => {
      const database = new DatabaseSync(follower.path)
      database.exec(`update source_answers set value = ${damaged} where answer_key = 'state:funds'`)
      database.close()
    })
    yield* follower.pass(15)
    const faults = yield* follower.faults
    assert.deepStrictEqual(
      faults.map(({ cause, resource }) => `${cause} ${resource}`),
      ["stored_unreadable net"],
    )
    assert.match(faults[0]!.text, /"state:funds" at \d+/)
    assert.isEmpty(receiver.of("funds"))

    follower.rob()
    yield* follower.until("the alarm", () => receiver.of("funds").length > 0, 60)
  }).pipe(ownMetrics),
)
