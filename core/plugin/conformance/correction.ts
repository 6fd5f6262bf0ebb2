/* A stream that corrects an item in place. No link shows that, and the stream does not grow. */
import { Effect } from "effect"
import { endOf, formatCursor, isAfter, startOf } from "../../model/cursor.ts"
import { broken, check, type ConformanceCheck, type ConformanceEnvironment, must } from "./check.ts"
import { sameEvents, type SeenEvent } from "./feed.ts"
import { fresh, type Prepare, type Range, ranEvents, record, scanned, storedUpTo } from "./run.ts"

/** How long a run may take to notice a correction. It is below the timeout of the check, so that the failure names its cause. */
const NOTICE = "20 seconds"

/** Fails unless the events of a position have changed, and none of the changed ones has kept its match ids. */
const mustHaveChanged = Effect.fnUntraced(function* (
  position: number,
  before: ReadonlyArray<SeenEvent>,
  after: ReadonlyArray<SeenEvent>,
) {
  const keys = new Map(before.map(({ ids, key }) => [ids, key]))
  yield* must(
    after.every(({ ids, key }) => (keys.get(ids) ?? key) === key),
    `an event at ${position} was corrected but kept its id, so nobody would be told; set \`corrections\`, and give each page a \`hash\` that changes with its events`,
  )
  yield* must(
    after.length !== before.length || after.some(({ ids }) => !keys.has(ids)),
    `correct(${position}) has changed no event that the selectors find`,
  )
})

export const correctionCheck = (
  environment: ConformanceEnvironment,
  prepare: Prepare,
  range: Range,
  correct: (position: number) => Effect.Effect<unknown, unknown>,
): ConformanceCheck =>
  check(
    "reports a correction, and then emits the corrected events",
    environment,
    Effect.gen(function* () {
      const prepared = yield* prepare
      const { source, set, shapes } = prepared
      const start = startOf(range.from)
      const end = endOf(range.to)
      const positions = [...new Set((yield* scanned(prepared, range)).map(({ cursor }) => cursor.primary))]
      const position = positions.at(-2) ?? positions.at(-1)
      if (position === undefined) return yield* broken("the range holds no event: the suite needs at least one")
      const ran = yield* record(source, set, { ...fresh(start), until: end })

      const eventsThere = scanned(prepared, { from: position, to: position })
      const before = yield* eventsThere
      yield* correct(position)
      yield* mustHaveChanged(position, before, yield* eventsThere)

      const unnoticed = `the correction at ${position} was not reported; \`corrections\` must reach from ${range.to} back to it`
      const { invalidatedFrom } = yield* record(
        source,
        set,
        { ...storedUpTo(ran, start, end), until: end },
        Effect.void,
      ).pipe(
        Effect.mapError(({ reason }) => broken(`${unnoticed} (${reason})`)),
        Effect.timeoutOrElse({ duration: NOTICE, orElse: () => broken(unnoticed) }),
      )
      if (invalidatedFrom === null) return yield* broken(unnoticed)
      yield* must(
        !isAfter(invalidatedFrom, startOf(position)),
        `the correction is at ${position}, but is reported after ${formatCursor(invalidatedFrom)}`,
      )
      const after = isAfter(invalidatedFrom, start) ? invalidatedFrom : start
      const again = yield* record(source, set, { ...storedUpTo(ran, start, after), until: end })
      const expected = (yield* scanned(prepared, range)).filter(({ cursor }) => isAfter(cursor, after))
      yield* sameEvents(
        "a scan and a run after the correction differ",
        expected,
        yield* ranEvents(again, after, end, shapes),
      )
    }),
  )
