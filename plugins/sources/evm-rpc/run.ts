import { Effect, FiberSet, Result, type Scope } from "effect"
import type { SourceOutcome, SourceRefused, SourceRun } from "../../../core/plugin/index.ts"
import type { Config } from "./config.ts"
import type { Rereads } from "./deferred/rereads.ts"
import { Follower } from "./follower.ts"
import type { HeadAnnouncements } from "./head/announcements.ts"
import { makeLagWatch } from "./head/lag-watch.ts"
import { BackgroundReads } from "./reading/background-reads.ts"
import type { Chain } from "./reading/chain.ts"
import type { CodeCheck } from "./reading/code-check.ts"
import { RangesAhead } from "./reading/ranges-ahead.ts"
import { waitAfter } from "./rpc/backoff.ts"
import type { Nodes } from "./rpc/nodes.ts"
import { OnSlowFailover } from "./rpc/slow-failover.ts"
import type { Selector } from "./selectors/selector.ts"

/** Reads fail while the chain reorganises, so missing blocks are reported only after this many failures in a row. */
const SILENT_FAILURES = 3

/** Follows the chain after `resume` until a reorganisation replaces emitted blocks. Reports and retries RPC failures. */
export const runChain = Effect.fnUntraced(function* (
  chain: Chain,
  nodes: Nodes,
  config: Config,
  announcements: HeadAnnouncements,
  rereads: Rereads,
  code: CodeCheck,
  run: SourceRun<Selector>,
): Effect.fn.Return<SourceOutcome, SourceRefused, Scope.Scope> {
  announcements.runBegins()
  chain.readCheck.begin(run.report)
  const watch = yield* makeLagWatch(chain, nodes, config.poll_interval_ms)
  const ahead = new RangesAhead(chain, nodes, yield* Effect.scope, config.requests_per_second)
  const fibers = yield* FiberSet.make<void, never>()
  const background = new BackgroundReads(fibers, config.requests_per_second)
  const follower = new Follower({ chain, nodes, config, announcements, watch, ahead, background, code, run })
  yield* follower.deferrals.resume
  yield* rereads.follow(follower.deferrals)
  let reported: string | null = null
  const report = (own: string | null) =>
    Effect.suspend(() => {
      const error =
        [own, follower.agreement.error, follower.audit?.error ?? null].filter((text) => text !== null).join("; ") ||
        null
      if (error === reported) return Effect.void
      reported = error
      return run.trouble(error)
    })
  const follow = Effect.gen(function* () {
    let failures = 0
    for (;;) {
      const result = yield* Effect.result(follower.step)
      if (Result.isFailure(result)) {
        const { failure } = result
        if (failure._tag === "SourceRefused") return yield* failure
        failures++
        if (failure.kind !== "missing" || failures >= SILENT_FAILURES) yield* report(failure.reason)
        yield* Effect.sleep(waitAfter(failures, failure.retryAfterMs))
        continue
      }
      const step = result.success
      failures = 0
      code.wake()
      // After the step, whose samples make a trial needless.
      yield* background.fork(chain.readCheck.tryDue)
      if (step._tag === "Invalidated" || step._tag === "Completed") return step
      yield* report(step.error)
      if (step._tag === "Idle") yield* Effect.raceFirst(follower.wait, watch.due)
    }
  }).pipe(Effect.provideService(OnSlowFailover, report))
  return yield* Effect.raceAllFirst([
    follow,
    follower.audit?.compare ?? Effect.never,
    follower.agreement.watch,
    code.follow(run),
    Effect.andThen(FiberSet.join(fibers), Effect.never),
  ])
})
