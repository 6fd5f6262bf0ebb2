import { Effect } from "effect"
import { type Ledgers, type RecordId, type SourceRun, startOf } from "../../../../core/plugin/index.ts"
import type { Config } from "../config.ts"
import type { BackgroundReads } from "../reading/background-reads.ts"
import type { Chain } from "../reading/chain.ts"
import type { CodeCheck } from "../reading/code-check.ts"
import type { FilterCheck } from "../reading/filter-check.ts"
import type { RangesAhead } from "../reading/ranges-ahead.ts"
import { earlyTraces } from "../reading/traces/reads.ts"
import { Factories } from "../routing/factories.ts"
import { routingOf } from "../routing/routing.ts"
import { PastPlanner } from "../sampling/past-samples.ts"
import { Sampler } from "../sampling/sampler.ts"
import type { Selector } from "../selectors/selector.ts"
import { ReceiptAudit } from "./audit/audit.ts"
import { AuditPosition } from "./audit/position.ts"
import { FactoryPast } from "./factory-history/factory-past.ts"
import { Agreement } from "./forks/agreement.ts"
import { ForkDetector } from "./forks/detector.ts"
import { HashWindow } from "./forks/hash-window.ts"
import type { HeadAnnouncements } from "./head/announcements.ts"
import { Confirmations } from "./head/confirmations.ts"
import type { DatabaseWaits } from "./head/database-waits.ts"
import { DepthReports } from "./head/depth-reports.ts"
import { earlyReads } from "./head/early-reads.ts"
import { EarlySamples } from "./head/early-samples.ts"
import { FirstSeen } from "./head/first-seen.ts"
import { HeadFirst } from "./head/head-first.ts"
import type { LagWatch } from "./head/lag-watch.ts"
import { HeadPoller } from "./head/poller.ts"
import { RecentHeaders } from "./head/recent-headers.ts"
import { Waiting } from "./head/waiting.ts"
import { Deferrals } from "./slow-reads/deferrals.ts"
import { DeferralReader } from "./slow-reads/reader.ts"

/** The minimum number of emitted block hashes that are kept to find where a fork began. */
const KEPT_HASHES = 2048

/** What a run hands to its follower. */
export interface RunParts {
  readonly chain: Chain
  readonly database: DatabaseWaits
  readonly config: Config
  readonly announcements: HeadAnnouncements
  readonly watch: LagWatch
  readonly ahead: RangesAhead
  readonly background: BackgroundReads
  readonly code: CodeCheck
  readonly filters: FilterCheck
  readonly run: SourceRun<Selector>
  readonly ledgers: Ledgers
}

/**
 * Builds the parts of a follower, for one run.
 *
 * @param next gives the first block that is not completely emitted
 * @param record stores a fact about the chain
 */
export const makeParts = (given: RunParts, next: () => number, record: (id: RecordId) => Effect.Effect<void>) => {
  const { chain, database, config, announcements, watch, background, run, ledgers } = given
  const factories = new Factories(run.resume.records)
  const start = run.resume.start ?? startOf(0)
  const past = new FactoryPast(chain, factories, start)
  const currentRouting = Effect.map(routingOf(run.interests, factories), (routing) => {
    chain.readCheck.track(routing)
    return chain.unserved.served(routing)
  })
  // Keep a hash for every block in which a reorg is followed.
  const known = new HashWindow(Math.max(KEPT_HASHES, run.resume.depth + 1), run.resume.anchors)
  const confirmations = new Confirmations(
    config.confirmations,
    chain.nodes,
    run.resume.records,
    record,
    ledgers.includeFeed,
  )
  const recent = new RecentHeaders(chain)
  const depths = new DepthReports(chain, run, known)
  const poller = new HeadPoller(chain, recent, config, announcements, confirmations, depths)
  const sampler = new Sampler(chain, null, run.report, new PastPlanner(chain, background))
  const firstSeen = new FirstSeen(chain, recent, config.poll_interval_ms, [
    earlyTraces(chain),
    new EarlySamples(chain, sampler, background),
    earlyReads(chain, run.interests, factories, background),
  ])
  const agreement = new Agreement(chain, known, watch.pace, config.poll_interval_ms)
  const forks = new ForkDetector({
    chain,
    known,
    stored: run.storedAnchors ?? Effect.succeed([]),
    agreement,
    pause: poller.pause,
    begin: run.resume.cursor,
  })
  const waitReports = new Waiting(config, run, known)
  const headFirst = new HeadFirst(config, database, next)
  const reader = new DeferralReader(chain, sampler, factories)
  const deferrals = new Deferrals(chain, run, currentRouting, reader, background)
  const audit = config.audit === false ? null : new ReceiptAudit(chain, config, ledgers, currentRouting, deferrals)
  const auditPosition = new AuditPosition(run.resume)
  const ofHead = { confirmations, depths, poller, firstSeen, waitReports, headFirst }
  const ofBatches = { factories, past, currentRouting, sampler, deferrals, audit, auditPosition }
  return { ...given, ...ofHead, ...ofBatches, known, agreement, forks }
}

export type FollowerParts = Readonly<ReturnType<typeof makeParts>>
