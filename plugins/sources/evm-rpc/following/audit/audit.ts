/*
 * Finds logs that a node left out of `eth_getLogs`, by reading the blocks' receipts, from another node if possible.
 *
 * The audit waits for blocks, compares several at once, or after a failure retries one at a time. While no node serves block
 * receipts, it is off and says so in `error`.
 *
 * Invariants:
 * - It only adds events and records, and only of the fork that was emitted.
 * - Every emitted block is audited, also after a restart (position.ts), or is reported as skipped.
 * - Without `audit` in the config, it covers exactly the blocks that are emitted while the network has a ledger.
 * - A failing audit never holds up the network: if its queue is full, it gives up the oldest blocks.
 */
import { Effect, Latch, Metric, Result } from "effect"
import {
  type Anchor,
  counted,
  type Cursor,
  type Ledgers,
  type Skipped,
  type SourceRecord,
  type SourceRefused,
} from "../../../../../core/plugin/index.ts"
import { backoff, startOf } from "../../../../../core/plugin/index.ts"
import { waitAfter } from "../../../../shared/json-rpc/index.ts"
import type { Config } from "../../config.ts"
import type { Deferrals } from "../slow-reads/deferrals.ts"
import type { ReadBatch } from "../../reading/batches.ts"
import type { Chain } from "../../reading/chain.ts"
import { logsOfReceipts } from "../../reading/logs/from-receipts.ts"
import { hasHugeIndex, indexProblem } from "../../reading/logs/indexes.ts"
import { verifyBlocks } from "../../reading/logs/same-fork.ts"
import type { Range } from "../../reading/range-reads.ts"
import { withFactories } from "../../routing/listed-factory.ts"
import { toEvents } from "../../routing/log-events.ts"
import type { Routing } from "../../routing/routing.ts"
import { isTransient, type RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { fingerprint } from "../../wire/log-identity.ts"
import type { Log } from "../../wire/logs.ts"
import { paymentsOfLogs } from "../../wire/payments.ts"
import type { AuditPosition } from "./position.ts"
import { AuditQueue, type DueBlocks, emittedRange, type EmittedRange, unemittedLogs } from "./queue.ts"

/** How many blocks are asked for in one request. The receipts of one block can take a megabyte. */
const AT_ONCE = 8

/** How many such requests are compared before the audit advances. */
const REQUESTS = 4

/** Blocks this close to the head are audited later: a node may have a block before it has its receipts. */
const LAG = 3

/** Attempts before a block is skipped because no node serves its emitted version. */
const TRIES = 5

/**
 * The first and the longest wait before the nodes are asked for block receipts again, while none has them. The wait
 * doubles, because the method is usually missing permanently.
 */
const ASK_AGAIN_MS = { first: 200, longest: 600_000 }

/** Progress of this many blocks is stored without waiting for the chain's next block. */
const STORED_EVERY = 64

const GIVEN_UP =
  "the audit could not compare them with their receipts, so a log that a node omitted would be missing. The log says why"

const EDITED =
  "the monitor was edited or created before the audit reached them, so logs that a node omitted may be missing. If it ran then, backfill them"

const omitted = Metric.counter("blockwatcher_rpc_omitted_logs_total", {
  description: "Logs that a node left out of its answer and that the audit found",
  incremental: true,
})

const unaudited = Metric.counter("blockwatcher_rpc_unaudited_blocks_total", {
  description: "Emitted blocks that the audit could not compare",
  incremental: true,
})

/** The logs that receipts contain and that were not emitted. */
interface Comparison {
  readonly missed: ReadonlyArray<Log>
  /** The other wanted logs of their blocks. */
  readonly emitted: ReadonlyArray<Log>
  readonly timestamps: ReadonlyMap<number, number | null>
}

/**
 * Compares emitted logs with the receipts of their blocks, and emits the missing ones late. The audit trails the head
 * by a few blocks. Only catching up waits for it, and only while the audit makes progress.
 */
export class ReceiptAudit {
  readonly #chain: Chain
  readonly #nodes: Nodes
  readonly #config: Config
  readonly #ledgers: Ledgers
  readonly #routing: Effect.Effect<Routing>
  readonly #deferrals: Deferrals
  #queue = new AuditQueue()
  readonly #arrived = Latch.makeUnsafe(false)
  readonly #hasCapacity = Latch.makeUnsafe(true)
  /** Newly found children of factories, with the hashes of their blocks, until they are emitted. */
  #made: ReadonlyArray<{ readonly record: SourceRecord; readonly anchor: Anchor }> = []
  /** The blocks that were given up since the last batch. */
  readonly #skipped: Array<Skipped> = []
  /** How many blocks were audited since the last batch. */
  #unstored = 0
  /** Whether the audit was on, and a monitor read logs, when it last looked. */
  #wantsLogs: boolean
  #highest = -1
  #failures = 0
  #error: string | null = null

  constructor(chain: Chain, config: Config, ledgers: Ledgers, routing: Effect.Effect<Routing>, deferrals: Deferrals) {
    this.#chain = chain
    this.#nodes = chain.nodes
    this.#config = config
    this.#routing = routing
    this.#deferrals = deferrals
    this.#ledgers = ledgers
    this.#wantsLogs = this.#isOn
  }

  get #isOn(): boolean {
    return this.#config.audit === "receipts" || this.#ledgers.useDefault()
  }

  /** Notes with which monitors the next batch was read, so that it is stored together with the note that its audit is owed. */
  expect(routing: Routing): void {
    this.#wantsLogs = wantsLogs(routing) && this.#isOn
  }

  /** Queues the blocks that earlier runs have emitted and not audited. The anchors are theirs, newest first. */
  readonly resume = Effect.fnUntraced(function* (
    this: ReceiptAudit,
    position: AuditPosition,
    anchors: ReadonlyArray<Anchor>,
  ) {
    const routing = yield* this.#routing
    // Only an audit that the config asks for goes back to blocks that were emitted without it.
    const goesBack = this.#config.audit === "receipts" && wantsLogs(routing)
    if (!this.#isOn || !(position.hasBegun || goesBack)) return
    const first = position.firstOwed(anchors.at(-1)!)
    // The matches of blocks without anchors may be pruned, and would then look new.
    const from = Math.max(first, anchors.at(-1)!.primary)
    const to = anchors[0]!.primary
    if (first < from) yield* this.#skip({ from: first, to: from - 1 }, routing, "they have left the journal")
    const hashes = new Map(anchors.map(({ primary, hash }) => [primary, hash]))
    if (from <= to) this.#queue.add({ from, to, routing: null, hashes, after: startOf(from), seen: null, by: null })
  })

  /** Whether `takeProgress` has something that must not wait for the next block. */
  get hasProgress(): boolean {
    return this.#skipped.length > 0 || this.#unstored >= STORED_EVERY
  }

  /**
   * Takes what a batch that begins with `next` must store: the first block that is owed, and those that were given up.
   * No block is owed if all are audited and no monitor reads logs.
   */
  takeProgress(next: number): { readonly firstOwed: number | undefined; readonly skipped: ReadonlyArray<Skipped> } {
    this.#unstored = 0
    return { firstOwed: this.#queue.first ?? (this.#wantsLogs ? next : undefined), skipped: this.#skipped.splice(0) }
  }

  /** Why the audit is off; null while it runs. */
  get error(): string | null {
    return this.#error !== null && this.#isOn ? this.#error : null
  }

  /** Completes when the queue has capacity, or at once if the audit is failing. */
  get untilCapacity(): Effect.Effect<void> {
    return this.#hasCapacity.await
  }

  /** Tells the audit which block is the head of the chain. */
  head(number: number): void {
    this.#highest = number - LAG
    this.#arrived.openUnsafe()
  }

  /** Queues an emitted batch. */
  add(read: ReadBatch, from: number, after: Cursor): Effect.Effect<void> {
    this.expect(read.routing)
    if (!this.#wantsLogs) return Effect.void
    this.#queue.add(emittedRange(read, from, after))
    this.#arrived.openUnsafe()
    if (!this.#queue.isFull) return Effect.void
    if (this.#failures === 0) {
      this.#hasCapacity.closeUnsafe()
      return Effect.void
    }
    const skip = (due: DueBlocks) => this.#skip(due, due.piece.routing ?? read.routing, "the audit lags too far")
    return Effect.forEach(this.#queue.dropOldest(), skip, { discard: true })
  }

  /** Runs the audit. */
  readonly compare: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    for (;;) {
      this.expect(yield* this.#routing)
      if (this.#queue.first !== undefined && !this.#isOn) this.#reset()
      // After a failure, go block by block to isolate the one that cannot be compared.
      const due = this.#queue.next(this.#failures === 0 ? AT_ONCE * REQUESTS : 1, this.#highest)
      // The blocks of an earlier run are compared by today's monitors, so without any they would pass unseen.
      const lacksMonitor = due?.piece.routing === null && !this.#wantsLogs
      if (lacksMonitor)
        this.#error = `the audit waits at block ${due.from}, because no monitor of logs runs; enable or repair one, or set audit: false`
      if (due === null || lacksMonitor) {
        this.#arrived.closeUnsafe()
        yield* this.#arrived.await
        continue
      }
      if (this.#failures > 0) this.#forgetRefusals()
      const result = yield* Effect.result(this.#compareBlocks(due))
      if (Result.isSuccess(result)) {
        if (this.#error !== null) yield* Effect.logInfo("the audit is on again")
        this.#error = null
        this.#failures = 0
        this.#queue.advance(due)
        this.#unstored += due.to - due.from + 1
        if (!this.#queue.isFull) this.#hasCapacity.openUnsafe()
        continue
      }
      this.#hasCapacity.openUnsafe()
      const { failure } = result
      this.#failures++
      if (this.#withReceipts.length === 0) {
        yield* this.#waitForReceipts()
        continue
      }
      if (failure._tag === "RpcFailure" && !isTransient(failure) && this.#failures >= TRIES) {
        this.#failures = 0
        yield* this.#skip(due, yield* this.#routingOf(due.piece), failure.reason)
        this.#queue.advance(due)
        continue
      }
      yield* Effect.sleep(waitAfter(this.#failures, failure._tag === "RpcFailure" ? failure.retryAfterMs : 0))
    }
  })

  /** Forgets the blocks that are owed, because the network no longer has a ledger. */
  #reset(): void {
    this.#queue = new AuditQueue()
    this.#made = []
    this.#failures = 0
    this.#error = null
    this.#hasCapacity.openUnsafe()
  }

  /** The nodes that may have receipts. */
  get #withReceipts(): ReadonlyArray<RpcNode> {
    return this.#nodes.list.filter(
      ({ blockReceipts, chainId }) =>
        blockReceipts !== "lacks" && (chainId === null || chainId === this.#config.chain_id),
    )
  }

  /** Waits while no node has block receipts. A single refusal is not reported. */
  readonly #waitForReceipts = Effect.fnUntraced(function* (this: ReceiptAudit) {
    if (this.#failures > 1 && this.#error === null) {
      this.#error =
        "the audit is off: no node answers eth_getBlockReceipts; add one that does to urls, or set audit: false"
      yield* Effect.logWarning(this.#error)
    }
    yield* Effect.sleep(backoff(ASK_AGAIN_MS.first, ASK_AGAIN_MS.longest, this.#failures))
  })

  /** A refusal of block receipts may have been transient, so a retry asks every node again. */
  #forgetRefusals(): void {
    for (const node of this.#nodes.list) if (node.blockReceipts === "lacks") node.blockReceipts = "unknown"
  }

  /** Gives up blocks, which becomes a fault of each monitor that depends on logs. */
  #skip({ from, to }: Range, { interests, factories }: Routing, why: string): Effect.Effect<void> {
    const blocks = to - from + 1
    const withFactory = new Set(factories.map(({ id }) => id))
    for (const [interest, { selector }] of interests)
      if (selector.kind === "event" || withFactory.has(interest))
        this.#skipped.push({ interest, from, to, count: blocks, reason: GIVEN_UP, code: "events_skipped" })
    return Effect.andThen(
      Metric.update(unaudited, blocks),
      this.#error === null ? Effect.logWarning(`the audit skips ${counted(blocks, "block")}: ${why}`) : Effect.void,
    )
  }

  readonly #compareBlocks = Effect.fnUntraced(function* (
    this: ReceiptAudit,
    due: DueBlocks,
  ): Effect.fn.Return<void, RpcFailure | SourceRefused> {
    const { piece } = due
    const routing = yield* this.#routingOf(piece)
    const most = this.#chain.spareCalls(AT_ONCE)
    const groups: Array<DueBlocks> = []
    for (let from = due.from; from <= due.to; from += most)
      groups.push({ piece, from, to: Math.min(due.to, from + most - 1) })
    const before = this.#made.length
    const compared = yield* this.#chain.window.forEach("audit", groups, (group) => this.#compareOn(group, routing))
    // New children were found, so their logs in these blocks are wanted too.
    if (this.#made.length > before) return yield* this.#compareBlocks(due)
    const missed = compared.flatMap((one) => one.missed)
    const made = this.#made
    if (missed.length + made.length === 0) return
    const timestamps = new Map(compared.flatMap((one) => [...one.timestamps]))
    const hashes = new Map(missed.map(({ block, blockHash }) => [block, blockHash]))
    for (const { anchor } of made) hashes.set(anchor.primary, anchor.hash)
    // Among equal payments, those that were emitted have taken the first ids, wherever they stand.
    const paymentOf = paymentsOfLogs(this.#chain.chainId, [...compared.flatMap((one) => one.emitted), ...missed])
    const events = toEvents(missed, routing.logs, (block) => timestamps.get(block) ?? null, piece.after, paymentOf)
    const late = {
      events: withFactories(routing.listed, events),
      resume: [...hashes].map(([primary, hash]) => ({ primary, hash })),
      interests: routing.version,
      // An earlier run may have emitted them with the indexes of another node.
      ...(piece.seen === null ? { fingerprint } : {}),
      reasonIfIgnored: EDITED,
      records: made.map(({ record }) => record),
    }
    yield* this.#deferrals.emitAudited(late, routing)
    this.#made = []
    // The node was not asked for the logs of values that joined a list later.
    const wasAsked = !routing.logs.hasLists || (yield* this.#routing).version === routing.version
    if (piece.by !== null && missed.length > 0 && wasAsked) yield* this.#reportOmission(piece.by, missed)
  })

  #routingOf({ routing }: EmittedRange): Effect.Effect<Routing> {
    return routing === null ? this.#routing : Effect.succeed(routing)
  }

  /**
   * Compares the due blocks with their receipts, preferably on a healthy node other than the one whose answer is
   * audited.
   */
  #compareOn({ piece, from, to }: DueBlocks, routing: Routing): Effect.Effect<Comparison, RpcFailure | SourceRefused> {
    const blocks = { from, to, end: piece.to, hashes: piece.hashes }
    const { by } = piece
    const note = (logs: ReadonlyArray<Log>) => {
      const records = routing.logs.creations?.discoverLate(logs) ?? []
      const made = records.map((record) => {
        const { primary } = record.cursor
        return { record, anchor: { primary, hash: logs.find(({ block }) => block === primary)!.blockHash } }
      })
      this.#made = [...this.#made, ...made]
    }
    const others = this.#withReceipts.some((other) => other !== by && !other.health.benched)
    return this.#nodes.use(
      Effect.fnUntraced(function* (node) {
        const logs = yield* logsOfReceipts(node, blocks)
        // Inside a range, the receipts had no hash to be compared with.
        const isUnverified = ({ block }: Log) => !piece.hashes.has(block)
        const end = { number: piece.to, hash: piece.hashes.get(piece.to)! }
        const creations = logs.filter((log) => isUnverified(log) && routing.logs.creations?.isCreation(log))
        yield* verifyBlocks(node, creations, end)
        const problem = indexProblem(routing.logs, unemittedLogs(piece, logs.filter(hasHugeIndex)))
        if (problem !== null) return yield* node.client.failure("malformed", problem)
        note(logs)
        const wanted = logs.filter((log) => isWanted(log, routing))
        const missed = unemittedLogs(piece, wanted)
        const emitted = missed.length === 0 ? [] : [...new Set(wanted).difference(new Set(missed))]
        const needHeaders = missed.filter((log) => isUnverified(log) || log.timestamp === null)
        return { missed, emitted, timestamps: yield* verifyBlocks(node, needHeaders, end) }
      }),
      { from, ...(by === null || !others ? {} : { avoid: new Set([by]) }) },
    )
  }

  readonly #reportOmission = Effect.fnUntraced(function* (this: ReceiptAudit, by: RpcNode, missed: ReadonlyArray<Log>) {
    const { label } = by.client
    const { block } = missed[0]!
    yield* Metric.update(Metric.withAttributes(omitted, { node: label }), missed.length)
    const what = `it left out ${counted(missed.length, "log")} of block ${block}${missed.length === 1 ? "" : " and others"}, which the receipts have`
    yield* this.#nodes.list.length > 1
      ? this.#nodes.bench(by, what)
      : Effect.logWarning(`${label} is unreliable: ${what}`)
  })
}

const wantsLogs = ({ logs }: Routing): boolean => logs.filters.length > 0

const isWanted = (log: Log, { logs }: Routing): boolean => logs.routes(log.topics[0]?.toLowerCase(), log).length > 0
