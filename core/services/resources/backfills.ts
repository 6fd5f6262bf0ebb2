import { Clock, Context, Effect, Result, Struct } from "effect"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import { formatTime } from "../../base/format.ts"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { Conflict, NotFound, Refused } from "../../definitions/error.ts"
import { ledgerFlawsOf, routedNow } from "../../definitions/warnings/unsafe-ledgers.ts"
import { skippedOfMonitor } from "../../flow/pipeline/skipped.ts"
import { dismissed } from "../../flow/pipeline/while-disabled.ts"
import { type Problem, problemsText } from "../../model/problem.ts"
import { contains, type PrimaryRange } from "../../model/ranges.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import { generationsOf, restoredAt } from "../../storage/generation.ts"
import type { BackfillRequest } from "../../storage/operations/rereads.ts"
import { finishedAt, hasUnreadBlocks } from "../../storage/operations/set-aside/ended-definitions.ts"
import { type Backfill, Storage } from "../../storage/storage.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { type AddedActionsVerdict, judgeForAddedActions } from "./added-actions.ts"
import { blocksOfPeriod } from "./periods.ts"
import { type RereadView, viewOfReread } from "./reread-view.ts"

/** The past blocks that `Resources.backfillMonitor` reads, and the sinks that get their matches. */
export interface BackfillOptions {
  /** The first primary (block). It may be before the network's start. */
  readonly from?: number | undefined
  /** The last primary. By default it is the last that the network has read. */
  readonly to?: number | undefined
  /** In place of `from`: the first primary of this time or later, in ms since 1970. */
  readonly since?: number | undefined
  /** In place of `to`: the last primary of this time or earlier. */
  readonly until?: number | undefined
  /** In place of `from` and `to`: the newest confirmed primaries, as a number or a duration such as `"7d"`. */
  readonly last?: number | string | undefined
  /**
   * The only sinks that get its matches, regardless of routes and silences. Without any, they appear only in the feed. After
   * a reorg or rewind, the network rereads blocks only for the monitor's usual sinks, so repeat the backfill for any other.
   */
  readonly sinks?: ReadonlyArray<string>
  /**
   * Also sends the standing matches that the sinks have already got, under their own delivery ids, and the retractions
   * of the range. It is for a receiver that has lost them, and ignores what it has. Without `from`, it sends nothing new
   * from before the network's start.
   *
   * It is not for actions or destinations. A broker or proxy that still remembers a delivery id drops the repeat.
   */
  readonly again?: boolean | undefined
  /** Also sends the matches that a sink may have under the same id. Only for receivers that recognise a match by its `id`. */
  readonly sendUnknown?: boolean | undefined
  /** The ids of unknown matches that the receiver's records lack. These are sent whatever their reason. */
  readonly sendMatches?: ReadonlyArray<string> | undefined
}

/** The options of a backfill whose first block is known. */
type ResolvedOptions = BackfillOptions &
  Pick<BackfillRequest, "times" | "onlyRepeatsBeforeStart"> & { readonly from: number }

export interface BackfillCommands {
  readonly backfills: Effect.Effect<ReadonlyArray<RereadView>, StorageError>
  /**
   * Starts a durable job that sends sinks the matches of a monitor that they provably lack, with their normal ids. Returns
   * once it is stored; watch `backfills` for its progress.
   *
   * It cannot give a new action the matches that other actions have got, and refuses such a range unless it may be a repair.
   */
  readonly backfillMonitor: (
    id: string,
    options: BackfillOptions,
  ) => Effect.Effect<RereadView, Refused | Conflict | NotFound | StorageError>
  /** Stops a running backfill. The matches that it has stored are still delivered. */
  readonly cancelBackfill: (id: string) => Effect.Effect<RereadView, Conflict | NotFound | StorageError>
  /**
   * Gives up the payments that a monitor missed while it was disabled, or that its former definition cannot read. It ends
   * each fault `disabled_unread` or `edit_unread` whose blocks are all among these, and returns whether there was one.
   */
  readonly dismissSkippedBlocks: (
    id: string,
    blocks: PrimaryRange,
  ) => Effect.Effect<boolean, Conflict | NotFound | NotOwner | StorageError>
}

/** The former definitions of a monitor, which may be deleted, that have blocks left to read. */
export const unreadByFormer = (catalog: Catalog, storage: Storage["Service"], id: string) =>
  Effect.map(Effect.forEach([...catalog.networks.keys()], storage.endedDefinitions), (all) =>
    all.flat().filter((ended) => ended.definition.id === id && hasUnreadBlocks(ended)),
  )

/**
 * What a running backfill waits for. It must know where live matches begin, so it waits until its monitor takes effect.
 */
const waitOf = (job: Backfill, monitor: MonitorEntry | undefined): string | null => {
  if (job.state !== "running") return null
  if (job.to !== null || monitor?.effectiveFrom !== null) return job.findings.waitingFor
  return `the monitor has not taken effect yet (${monitor.waitsFor ?? "waiting for its network"})`
}

export const makeBackfillCommands = Effect.gen(function* () {
  const engine = yield* Engine
  const storage = yield* Storage
  const { catalog, plugins } = engine
  const context = Context.pick(Storage, RuntimeDirectory)(yield* Effect.context<Storage>())

  /** Warns that `again` cannot repeat what a restore of this database has forgotten. */
  const restoreNotes = (): ReadonlyArray<string> => {
    const { generation } = generationsOf(storage)
    if (generation === 0) return []
    return [
      `the reset of blockwatcher's own restore at ${formatTime(restoredAt(generation))} is not sent again; if the ` +
        "receiver's backup is older than that, check its rows of that time with the command `reconcile`",
    ]
  }

  const viewOf = (job: Backfill): RereadView => {
    const view = viewOfReread(job)
    const notes = [...view.notes, ...(view.again ? restoreNotes() : [])]
    return { ...view, notes, waitingFor: waitOf(job, catalog.monitors.get(job.monitor)) }
  }

  const known = (id: string) =>
    Effect.suspend(() => {
      const entry = catalog.monitors.get(id)
      const missing = () => new NotFound({ resource: `monitor "${id}"`, known: [...catalog.monitors.keys()] })
      return entry === undefined ? Effect.fail(missing()) : Effect.succeed(entry)
    })

  const jobsOf = (networks: ReadonlyArray<string>) =>
    Effect.map(storage.rereads(networks), (jobs) => jobs.filter((job) => job.recheck === null))

  const jobOf = (network: string, id: string) =>
    Effect.map(jobsOf([network]), (jobs) => jobs.find(({ monitor }) => monitor === id))

  /**
   * Reads the backfill that was just stored. It fails with `NotFound` if another server has deleted the monitor since.
   */
  const stored = (network: string, id: string) =>
    Effect.flatMap(jobOf(network, id), (job) =>
      job === undefined ? Effect.fail(new NotFound({ resource: `monitor "${id}"` })) : Effect.succeed(viewOf(job)),
    )

  /** Says why a sink cannot get this backfill, or returns null. */
  const whyUnfit = (sink: string, again: boolean): string | null => {
    if (engine.sinks.get(sink) === undefined) return `sink "${sink}" does not exist`
    if (!again) return null
    if (sink === OUTBOX_SINK) return "actions handle each match once, so nothing is sent to them again; leave out again"
    return catalog.isDestination(sink)
      ? `sink "${sink}" is a destination, which would notify people of old matches again; leave out again, or this sink`
      : null
  }

  const problemsOf = (
    { from, to, sinks = [], sendMatches = [], again = false }: ResolvedOptions,
    last: number,
  ): ReadonlyArray<Problem> => {
    const problems = sinks.flatMap((sink, i) => {
      const message = whyUnfit(sink, again)
      return message === null ? [] : [{ path: `sinks[${i}]`, message }]
    })
    if (again && sinks.length === 0) {
      problems.push({
        path: "again",
        message: "needs a sink, because the feed shows each match once; name the receiver's",
      })
    }
    const check = (path: string, block: number, least: number) => {
      if (!Number.isSafeInteger(block) || block < least) {
        problems.push({ path, message: `is ${block}; expected a whole number of at least ${least}` })
      } else if (block > last) {
        problems.push({
          path,
          message: `is ${block}, but the network has only read up to block ${last}; give an earlier one`,
        })
      }
    }
    const wrong = sendMatches.findIndex((id) => !/^[0-9a-f]{64}$/.test(id))
    if (wrong !== -1) {
      problems.push({
        path: `sendMatches[${wrong}]`,
        message: "is not the id of a match; copy it from the list of unknown matches",
      })
    }
    check("from", from, 0)
    if (to !== undefined) check("to", to, from)
    return problems
  }

  /** Applies the rules for ledgers to those of a backfill's sinks that the monitor does not send to, which no put has checked. */
  const ledgerProblems = (entry: MonitorEntry, { sinks: ids = [] }: ResolvedOptions): ReadonlyArray<Problem> => {
    const monitor = routedNow(engine, entry)
    if (monitor === undefined) return []
    const further = ids.filter((id) => !monitor.sinks.some((sink) => sink.id === id))
    const sinks = further.flatMap((id) => engine.sinks.get(id)?.definition ?? [])
    return ledgerFlawsOf(plugins, { ...monitor, sinks })
      .filter(({ sink }) => sink !== undefined)
      .map(({ sink, text }) => ({ path: `sinks[${ids.indexOf(sink!)}]`, message: text }))
  }

  /** Turns dates and durations into blocks. That asks the nodes, so it must not hold up other changes. */
  const resolve = Effect.fnUntraced(function* (id: string, options: BackfillOptions) {
    const { from, since, until, last } = options
    if (from !== undefined && (since ?? until ?? last) === undefined) return { ...options, from }
    const { network } = (yield* known(id)).stored.definition
    const lastRead = (yield* storage.pipeline(network))?.committed?.primary ?? null
    const blocks = yield* blocksOfPeriod(engine, network, options, lastRead)
    return {
      ...options,
      ...blocks,
      ...(options.again && from === undefined && { onlyRepeatsBeforeStart: true as const }),
    }
  })

  /** Finds what a backfill would not give to added actions. It leaves an invalid request to `start`. */
  const judge = Effect.fnUntraced(function* (id: string, options: ResolvedOptions) {
    const { from, to = Number.MAX_SAFE_INTEGER, sinks = [], sendUnknown = false, sendMatches = [] } = options
    if (!sinks.includes(OUTBOX_SINK) || problemsOf(options, Number.MAX_SAFE_INTEGER).length > 0) return null
    const verdict = judgeForAddedActions(yield* known(id), { from, to }, sendUnknown || sendMatches.length > 0)
    return yield* Effect.provideContext(verdict, context)
  })

  const start = Effect.fnUntraced(function* (id: string, options: ResolvedOptions, added: AddedActionsVerdict | null) {
    const entry = yield* known(id)
    const { stored: monitor, active } = entry
    const { network, enabled } = monitor.definition
    const refuse = (why: string) => new Conflict({ reason: `monitor "${id}" cannot be backfilled: ${why}` })
    const progress = (yield* storage.monitorProgress([network])).find((one) => one.id === id)
    const position = (yield* storage.pipeline(network))?.committed ?? null
    // Until the monitor takes effect, the network may get further.
    const last = progress?.effectiveFrom == null || position === null ? Number.MAX_SAFE_INTEGER : position.primary
    const problems = [...problemsOf(options, last), ...ledgerProblems(entry, options)]
    if (problems.length > 0) return yield* new Refused({ resource: "the backfill", problems })
    if (!enabled) return yield* refuse("it is disabled; enable it first")
    if (Result.isFailure(active)) return yield* refuse(problemsText(active.failure))
    const { module } = catalog.networks.get(network)!.definition
    if (plugins.source(module)?.resumable !== true) return yield* refuse(`${module} cannot read the past`)
    if ((yield* jobOf(network, id))?.state === "running")
      return yield* refuse("its backfill is running; cancel that first")
    if (added?.refusal != null) {
      const path = `sinks[${options.sinks!.indexOf(OUTBOX_SINK)}]`
      return yield* new Refused({ resource: "the backfill", problems: [{ path, message: added.refusal }] })
    }
    const { from, to = null, sendUnknown = false, sendMatches = [] } = options
    const sinks = [...new Set(options.sinks)]
    const leftOver = catalog.seeds.left.flatMap((one) => (one.kind === "monitor" && one.id !== id ? [one.id] : []))
    const request = {
      to,
      position,
      sendUnknown,
      sendMatches,
      leftOver,
      ...(options.again && { again: true as const }),
      ...(added && { lacked: added.lacked }),
      ...Struct.pick(options, ["times", "onlyRepeatsBeforeStart"]),
    }
    const job = { network, monitor: id, revision: monitor.matchRevision, sinks, from, to: null, recheck: null, request }
    yield* engine.changeRereads(network, { startRereads: [job] })
    const receivers = sinks.length === 0 ? "the feed only" : sinks.join(", ")
    yield* Effect.logInfo(`monitor ${id} is backfilled from block ${from} on request, for ${receivers}`)
    return yield* stored(network, id)
  })

  const cancel = Effect.fnUntraced(function* (id: string) {
    const { network } = (yield* known(id)).stored.definition
    const job = yield* jobOf(network, id)
    if (job === undefined) return yield* new Conflict({ reason: `monitor "${id}" has no backfill` })
    if (job.state !== "running") return viewOf(job)
    yield* engine.changeRereads(network, { cancelRereads: [job] })
    yield* Effect.logInfo(`the backfill of monitor ${id} is cancelled on request`)
    return yield* stored(network, id)
  })

  const dismissSkippedBlocks = Effect.fn("Resources.dismissSkippedBlocks")(function* (
    id: string,
    blocks: PrimaryRange,
  ) {
    const ended = yield* unreadByFormer(catalog, storage, id)
    const { network } = ended[0]?.definition ?? (yield* known(id)).stored.definition
    const { owner } = yield* (yield* engine.claimed(network)).ownership
    const givenUp = ended.filter(
      (one) => one.definition.network === network && contains(blocks, { from: one.next, to: one.head ?? Infinity }),
    )
    for (const { number, next, head } of givenUp) {
      yield* storage.advanceEndedDefinition(owner, { number, next: finishedAt(head!), head })
      yield* Effect.logInfo(`the former definition of monitor ${id} gives up the blocks ${next} to ${head} on request`)
    }
    if (catalog.monitors.get(id)?.stored.definition.network !== network) return givenUp.length > 0
    const tracked = trackedOf(yield* known(id))
    if (tracked === undefined)
      return yield* new Conflict({ reason: `monitor "${id}" does not compile; correct it first` })
    const now = yield* Clock.currentTimeMillis
    const named = tracked.skipped.whileDisabled.filter((range) => contains(blocks, range))
    tracked.skipped.narrow((range) => (named.includes(range) ? dismissed(range, now) : range))
    // Also if nothing has changed, because this may repeat a call that could not store its change.
    yield* storage.putSkipped(owner, [skippedOfMonitor(tracked)])
    for (const { from, to } of named)
      yield* Effect.logInfo(`monitor ${id} gives up the skipped blocks ${from} to ${to} on request`)
    return givenUp.length + named.length > 0
  })

  return {
    dismissSkippedBlocks,
    backfills: Effect.suspend(() => Effect.map(jobsOf([...catalog.networks.keys()]), (jobs) => jobs.map(viewOf))),
    backfillMonitor: Effect.fn("Resources.backfillMonitor")(function* (id: string, options: BackfillOptions) {
      const resolved = yield* resolve(id, options)
      return yield* engine.exclusively(start(id, resolved, yield* judge(id, resolved)))
    }),
    cancelBackfill: Effect.fn("Resources.cancelBackfill")((id: string) => engine.exclusively(cancel(id))),
  } satisfies BackfillCommands
})
