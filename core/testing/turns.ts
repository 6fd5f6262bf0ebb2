/* Makes the tests that share a database run one at a time. Otherwise one would run or cancel the other's deliveries. */
import { Effect, Exit, Scope } from "effect"
import { type DatabaseLock, POLL } from "./locks.ts"
import { TestState } from "./state.ts"
import { warn } from "./warnings.ts"

/** How long a test waits before it says why, in ms. That is within the usual timeout of a test, 5 s. */
const PATIENCE_MS = 3_000

type Test = TestState["Service"]

/** What a test can do about the other apps of its process that share its turn. */
export interface Turn {
  readonly isAlone: () => boolean
  /** Fails the next step of the other apps, unless a step has reported this delivery's failure. */
  readonly noteCancelled: (id: string, action: string) => void
}

/** The turns that this process has or waits for, by their databases. `all` includes stopped apps, and `scope` holds the lock. */
const turns = new Map<
  unknown,
  { readonly tests: Set<Test>; readonly all: Set<Test>; readonly scope: Scope.Closeable }
>()

/** Whether an app seems to be left open. A test may never stop its app, or start two, and must not wait for ever. */
const isLeftOpen = ({ activity }: Test, patienceMs: number): boolean =>
  performance.now() - activity.idleSince >= patienceMs

const WAITING =
  "this test waits for another that uses its database; if it times out, raise its timeout, or give each test file a database of its own"

const SHARING =
  "an earlier app of this process has not stopped, and can run this test's deliveries, so a wrong action may pass; stop each app before the next starts"

/** Waits for the test's turn, which lasts until the scope closes. */
export const takeTurn = Effect.fnUntraced(function* ({ key, take }: DatabaseLock) {
  const test = yield* TestState
  const tryToEnter = () => {
    const turn = turns.get(key) ?? { tests: new Set<Test>(), all: new Set<Test>(), scope: Scope.makeUnsafe() }
    // Only the second app waits, or a test with three would pass its timeout.
    const patienceMs = turn.all.size > 1 ? 0 : PATIENCE_MS
    if (!turn.tests.values().every((other) => isLeftOpen(other, patienceMs))) return undefined
    turns.set(key, turn)
    turn.tests.add(test)
    turn.all.add(test)
    return { ...turn, isFirst: turn.tests.size === 1 }
  }
  yield* Effect.addFinalizer(() => {
    const turn = turns.get(key)
    if (!turn?.tests.delete(test) || turn.tests.size > 0) return Effect.void
    turns.delete(key)
    return Scope.close(turn.scope, Exit.void)
  })
  let entered = tryToEnter()
  for (; entered === undefined; entered = tryToEnter()) yield* Effect.sleep(POLL)
  const { tests, all, scope, isFirst } = entered
  const explainWait = Effect.sync(() => warn(WAITING)).pipe(Effect.delay(PATIENCE_MS), Effect.andThen(Effect.never))
  if (isFirst) yield* Effect.raceFirst(Scope.provide(take, scope), explainWait)
  else warn(SHARING)
  return {
    isAlone: () => tests.size === 1,
    noteCancelled: (id, action) => {
      if (all.values().some(({ reported }) => reported.has(id))) return
      const mistake = `a later app on this database has cancelled a delivery to action ${action} that had not succeeded; stop each app before the next starts, or give each a database of its own`
      for (const other of tests) if (other !== test) other.mistakes.add(mistake)
    },
  } satisfies Turn
})
