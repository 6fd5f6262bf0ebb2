import { Clock, Effect, FiberSet, type Scope } from "effect"
import {
  Ledgers,
  nextOf,
  type SourceOutcome,
  type SourceRefused,
  type SourceRun,
} from "../../../../core/plugin/index.ts"
import { retryReporting } from "../../../shared/json-rpc/index.ts"
import type { Config } from "../config.ts"
import type { Rereads } from "./slow-reads/deferrals.ts"
import { makeFollower } from "./follower.ts"
import type { HeadAnnouncements } from "./head/announcements.ts"
import { DatabaseWaits } from "./head/database-waits.ts"
import { makeLagWatch } from "./head/lag-watch.ts"
import { makeMissingTagReport } from "./head/missing-tag.ts"
import { BackgroundReads } from "../reading/background-reads.ts"
import type { Chain } from "../reading/chain.ts"
import type { CodeCheck } from "../reading/code-check.ts"
import type { FilterCheck } from "../reading/filter-check.ts"
import { RangesAhead } from "../reading/ranges-ahead.ts"
import { OnSlowFailover } from "../rpc/nodes.ts"
import type { Selector } from "../selectors/selector.ts"
import { cutGaps } from "../sampling/across-gap.ts"

/** Follows the chain after `resume` until a reorg replaces emitted blocks. Reports and retries RPC failures. */
export const runChain = Effect.fnUntraced(function* (
  untracked: Chain,
  config: Config,
  announcements: HeadAnnouncements,
  rereads: Rereads,
  code: CodeCheck,
  filters: FilterCheck,
  run: SourceRun<Selector>,
): Effect.fn.Return<SourceOutcome, SourceRefused, Scope.Scope> {
  const database = new DatabaseWaits()
  const chain = { ...untracked, answers: database.trackAnswers(untracked.answers) }
  announcements.runBegins()
  chain.readCheck.begin(run.report)
  const watch = yield* makeLagWatch(chain, config.chain_id, config.poll_interval_ms)
  const ahead = new RangesAhead(chain, yield* Effect.scope)
  const fibers = yield* FiberSet.make<void, never>()
  const background = new BackgroundReads(chain, fibers)
  const ledgers = yield* Ledgers
  const parts = { ledgers, chain, database, config, announcements, watch, ahead, background, code, filters }
  const follower = makeFollower({ ...parts, run: database.trackRun(run) })
  yield* cutGaps(chain.answers, nextOf(run.resume.cursor))
  yield* follower.deferrals.resume
  yield* Effect.addFinalizer(() => follower.deferrals.endFindings)
  yield* rereads.follow(follower.deferrals)
  const reportMissingTag = yield* makeMissingTagReport(chain, follower.confirmations, ledgers)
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
    for (;;) {
      const step = yield* retryReporting(chain.unserved.around(follower.step), report)
      code.wake()
      // Test new monitors' contract calls after the step, because it may have made those calls already.
      if (!chain.readCheck.isEmpty) yield* background.fork(chain.readCheck.tryDue)
      if (step._tag === "Invalidated" || step._tag === "Completed") return step
      yield* report(step.error)
      yield* reportMissingTag(follower.head())
      if (step._tag !== "Idle") continue
      const now = yield* Clock.currentTimeMillis
      for (const { client } of chain.nodes.list) client.rate.idle(now)
      yield* follower.wait()
    }
  }).pipe(Effect.provideService(OnSlowFailover, report))
  return yield* Effect.raceAllFirst([
    follow,
    follower.audit?.compare ?? Effect.never,
    follower.agreement.watch,
    code.follow(run),
    filters.follow(run),
    Effect.andThen(FiberSet.join(fibers), Effect.never),
  ])
})
