/*
 * Shows the logs of a run, and the readings around it, to the monitors that can page, as the events and samples that they
 * would get. Nothing here knows a preset: each monitor's own predicate and gate decide.
 */
import { BigInt as BigInts, Equal, Predicate, Result } from "effect"
import type { Fields, FieldValue } from "../../../../../core/plugin/index.ts"
import { chooseHighest, chooseLowest, perInteger } from "../../reading/state/extremes.ts"
import { LogListMatcher } from "../../routing/log-lists.ts"
import { announcementIn } from "../../selectors/announcers.ts"
import { hasIntegers } from "../../selectors/state-window.ts"
import { type Finding, finding } from "../../selectors/verdict.ts"
import { hashOfText, selectorOf } from "../../wire/calls/arguments.ts"
import { leavesOf } from "../../wire/leaves.ts"
import { tokenTransfers } from "../../wire/logged-transfers.ts"
import type { Log } from "../../wire/logs.ts"
import { isWordHex, ZERO_ADDRESS } from "../../wire/values.ts"
import type { QueueBlock } from "../waiting-call.ts"
import type { Guarded, GuardedRead, ValuesGuard } from "./guarded.ts"
import { totalOf, valueOf } from "./losses.ts"
import type { Run } from "./simulation.ts"

const TOTAL_SUPPLY = selectorOf("totalSupply()")

/** The events with which a token tells that its supply rises. */
const MINTS = ["Transfer", "Issue"]

const isAddress = (value: unknown): value is string => typeof value === "string" && /^0x[0-9a-f]{40}$/i.test(value)

/** A finding, and whether a monitor of control or code has made it. */
interface Found {
  readonly found: Finding
  readonly isOfControl: boolean
}

/** Finds the logs for which a monitor would page. Its `reads`, `logs` and `transaction` count as unknown. */
const loggedChanges = ({ events, logs: routing }: Guarded, logs: ReadonlyArray<Log>, block: QueueBlock) =>
  logs.flatMap((log) =>
    routing.routes(log.topics[0], log).flatMap(({ shape: { name, signature, decode }, interests }) => {
      const { address } = log
      const monitors = interests.flatMap((id) => events.get(id) ?? [])
      // A log that does not decode is no match when it is really logged either.
      const judged = Result.try((): ReadonlyArray<Found> => {
        const args: Fields = decode(log.topics, log.data)
        const fields = { kind: "event", name, signature, address, args, block, reads: {}, logs: {}, transaction: null }
        const paging = monitors.filter(({ wouldPage }) => wouldPage(fields))
        if (paging.length === 0) return []
        const isOfControl = paging.some(({ reveals }) => reveals === "control")
        const named = args["account"] ?? (isOfControl ? null : leavesOf(args).findLast(isAddress))
        const to = isAddress(named) ? named : null
        return [{ found: finding({ kind: "event", found_by: "running", address, name, to }), isOfControl }]
      })
      return Result.getOrElse(judged, () => [])
    }),
  )

/** Returns the field `minted` for the logs of one token. */
const mintedIn = (logs: ReadonlyArray<Log>): Fields => {
  const transfers = tokenTransfers(logs)
    .transfers.filter(({ isWrapping, from, to }) => !isWrapping && from !== to)
    .map((transfer) => ({ ...transfer, asset: transfer.token }))
  const sumOf = (event: string) => {
    const topic = hashOfText(`${event}(uint256)`)
    return BigInts.sumAll(
      logs.flatMap(({ topics, data }) => (topics[0] === topic && isWordHex(data) ? BigInt(data) : [])),
    )
  }
  const minted = totalOf(transfers.filter(({ from }) => from === ZERO_ADDRESS))
  const burned = totalOf(transfers.filter(({ to }) => to === ZERO_ADDRESS))
  return { transfers: minted, issues: minted > 0n ? 0n : sumOf("Issue"), burns: burned > 0n ? burned : sumOf("Redeem") }
}

/** A change of a read, or of one integer in it. */
interface Change {
  readonly of: GuardedRead
  readonly name: string
  readonly before: FieldValue
  readonly after: FieldValue
  /** The value of the read if nothing else in it changed. */
  readonly alone: FieldValue
}

/** Lists what differs in a read. A window follows each part of a record by itself, such as the price beside a feed's round. */
const changesOf = ({ watched }: ValuesGuard, of: GuardedRead, before: FieldValue, after: FieldValue) => {
  const { name, type } = of.read
  const hasParts = watched.window !== null && type.kind === "record" && before !== null && after !== null
  const changes: ReadonlyArray<Change> = hasParts
    ? Object.entries(after as Fields).map(([part, value]) => ({
        of,
        name: part,
        before: (before as Fields)[part] ?? null,
        after: value ?? null,
        alone: { ...(before as Fields), [part]: value },
      }))
    : [{ of, name, before, after, alone: after }]
  return changes.filter((change) => !Equal.equals(change.before, change.after))
}

/** The fields `highest` and `lowest` of a window that holds only the samples before and after the call. */
const extremesOf = ({ reads }: ValuesGuard, samples: ReadonlyArray<{ block: QueueBlock; reads: Fields }>): Fields => {
  const chosenBy = (choose: typeof chooseHighest) =>
    Object.fromEntries(
      reads.map(({ read: { name, type } }) => {
        const points = samples
          .map(({ block, reads: values }) => ({ value: values[name] ?? null, block, trusted: 0n, unchecked: false }))
          .filter(({ value }) => value !== null)
        const hasValue = hasIntegers(type) && samples.at(-1)!.reads[name] !== null
        return [name, hasValue ? perInteger(type, points, choose) : null]
      }),
    )
  return { highest: chosenBy(chooseHighest), lowest: chosenBy(chooseLowest) }
}

const findingOf = ({ of: { read, request }, name, before, after }: Change, isOfControl: boolean): Finding => {
  const isMeasured = !isOfControl && typeof before === "bigint" && typeof after === "bigint"
  const earlier = new Set([before].flat())
  return finding({
    kind: "value",
    found_by: "running",
    address: request.address.toLowerCase(),
    name,
    to:
      [after]
        .flat()
        .filter(isAddress)
        .find((entry) => !earlier.has(entry)) ?? null,
    amount: typeof after === "bigint" ? `${after}` : null,
    ...(isMeasured && {
      percent: before > 0n ? Number(((after - before) * 100n) / before) : null,
      decimals: read.decimals ?? null,
      unit: read.unit ?? null,
    }),
  })
}

/** What a run has logged at the address of a monitor. */
interface Logged {
  readonly logs: ReadonlyArray<Log>
  /** The names of the events among them that page. */
  readonly paging: ReadonlySet<string>
}

/**
 * Finds the changed values for which a monitor would page, each with the names of the events that tell the same.
 *
 * A monitor of values leaves a logged change to a monitor of events. If that one pages, the change is shown as unlogged here,
 * because the value says more than the event.
 */
const changedValues = (guard: ValuesGuard, run: Run, { logs, paging }: Logged, block: QueueBlock) => {
  const { reads, watched, custody } = guard
  const isCompared = ({ request: { key } }: GuardedRead) => run.before.has(key) && run.after.has(key)
  const valuesIn = (answers: Run["before"]): Fields =>
    Object.fromEntries(reads.map((read) => [read.read.name, isCompared(read) ? valueOf(read, answers) : null]))
  const before = valuesIn(run.before)
  const after = valuesIn(run.after)
  const changes = reads.flatMap((of) => changesOf(guard, of, before[of.read.name] ?? null, after[of.read.name] ?? null))
  if (changes.length === 0) return []

  const announcementOf = (name: string) => {
    const list = watched.announcers.get(name)
    const selected = list && new LogListMatcher(list).select(logs)
    const events = selected === undefined || "problem" in selected ? [] : [...selected.values()]
    return announcementIn(events, before[name] ?? null, after[name] ?? null)
  }
  const announcements = new Map(reads.map(({ read: { name } }) => [name, announcementOf(name)]))
  const announced = Object.fromEntries(
    Array.from(announcements, ([name, own]) => {
      const shown = own.name !== null && paging.has(own.name) ? { name: null, complete: false } : own
      return [name, { ...shown, previous: { name: null, complete: true } }]
    }),
  )
  const minted = watched.includesMinted && !MINTS.some((name) => paging.has(name)) ? mintedIn(logs) : null
  const pagesFor = (values: Fields) => {
    const previous = { block, reads: before }
    const sample = { block: { ...block, number: block.number + 1 }, reads: values }
    return custody.wouldPage({
      kind: "state",
      ...sample,
      previous,
      announced,
      minted: values === before ? null : minted,
      ...(watched.window !== null && extremesOf(guard, [previous, sample])),
    })
  }
  // What holds without the call, such as a stale feed, is not its doing.
  if (!pagesFor(after) || pagesFor(before)) return []

  const sufficient = changes.filter(({ of, alone }) => pagesFor({ ...before, [of.read.name]: alone }))
  const causes = sufficient.length > 0 ? sufficient : changes
  // The getters of a contract whose code is replaced often stop answering. That is no further news.
  const answering = causes.filter((change) => change.after !== null)
  const isOfControl = custody.reveals === "control"
  return (answering.length > 0 ? answering : causes).map((change) => {
    const { name, selector4 } = change.of.read
    const events = selector4 === TOTAL_SUPPLY ? MINTS : [announcements.get(name)!.name].filter(Predicate.isNotNull)
    return { found: findingOf(change, isOfControl), isOfControl, events }
  })
}

/**
 * Finds the values and events of a run that would page, without the events that only repeat a value. `takenOver` has the
 * addresses whose control or code changes.
 */
export const changesShownBy = (guarded: Guarded, run: Run, logs: ReadonlyArray<Log>, block: QueueBlock) => {
  const events = loggedChanges(guarded, logs, block)
  const logsAt = Map.groupBy(logs, ({ address }) => address)
  const eventsAt = Map.groupBy(events, ({ found }) => found.address)
  const values = guarded.values.flatMap((guard) => {
    const paging = new Set(eventsAt.get(guard.address)?.map(({ found }) => found.name!))
    return changedValues(guard, run, { logs: logsAt.get(guard.address) ?? [], paging }, block)
  })
  const isRepeat = ({ found: { address, name }, isOfControl }: Found) =>
    values.some(
      (value) =>
        value.found.address === address &&
        (isOfControl ? value.isOfControl && !name!.startsWith("Role") : value.events.includes(name!)),
    )
  const all = [...values, ...events.filter((event) => !isRepeat(event))]
  return {
    findings: all.map(({ found }) => found),
    takenOver: all.flatMap(({ found, isOfControl }) => (isOfControl ? found.address : [])),
  }
}
