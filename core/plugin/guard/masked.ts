/* Masks the secrets in all that a guarded sink or source says: its errors, and the reasons in its results and reports. */
import { Effect, Stream } from "effect"
import { isPlainObject } from "../../model/input.ts"
import type { Located, Malformed } from "../contract/locate.ts"
import type { Sink } from "../contract/sink.ts"
import type { LateBatch, Source, SourceBatch, SourceEvent, SourceHead, SourceRun } from "../contract/source.ts"
import type { TransactionFacts } from "../contract/transaction.ts"
import { type Mask, maskCause, maskThrown } from "../secrets/errors.ts"
import { wrapHooks } from "./wrap-hooks.ts"

/** Masks the errors of every hook of an object, so that a new hook needs no line here. */
export const maskErrors = <Hooks>(hooks: Hooks, mask: Mask): Hooks =>
  wrapHooks(hooks, {
    call: (call) => maskThrown(mask, call),
    effect: (effect) => Effect.catchCause(effect, (cause) => Effect.failCause(maskCause(mask, cause))),
    stream: (stream) => Stream.catchCause(stream, (cause) => Stream.failCause(maskCause(mask, cause))),
  })

/** Copies a plugin's object with some members replaced. A class instance has members that a spread leaves out. */
const replacing = <A extends object>(original: A, members: Partial<A>): A =>
  isPlainObject(original)
    ? { ...original, ...members }
    : new Proxy({ ...original, ...members }, { get: (copy, key) => Reflect.get(key in copy ? copy : original, key) })

/** Masks what a sink's hooks return. */
export const maskSink = (sink: Sink, mask: Mask): Sink => ({
  ...sink,
  ...(sink.check && { check: Effect.map(sink.check, mask) }),
  ...(sink.sendTest && { sendTest: Effect.map(sink.sendTest, mask) }),
  ...(sink.noDigests && { noDigests: mask(sink.noDigests) }),
  ...(sink.noAggregate && { noAggregate: mask(sink.noAggregate) }),
  problems: mask(sink.problems ?? []),
  warnings: mask(sink.warnings ?? []),
})

const maskLocated = (located: Located, mask: Mask): Located =>
  maskErrors(
    located._tag === "Found"
      ? { ...located, contents: Effect.map(located.contents, (texts) => texts.map(mask)) }
      : mask({ ...located }),
    mask,
  )

const maskTransaction = (facts: TransactionFacts | Malformed, mask: Mask): TransactionFacts | Malformed => {
  if (facts._tag === "Malformed") return mask(facts)
  const { revertReason, failures, gaps, notes } = facts
  return {
    ...facts,
    revertReason: mask(revertReason),
    failures: (failures || []).map(mask),
    gaps: (gaps || []).map(mask),
    notes: (notes || []).map(mask),
  }
}

const maskHead = <Head extends SourceHead>(head: Head, mask: Mask): Head =>
  Effect.isEffect(head.staleness)
    ? replacing(head, maskErrors({ staleness: Effect.map(head.staleness, mask) } as Partial<Head>, mask))
    : head

/** Masks the errors of decoding events. Their fields are data, and stay as they are. */
const maskEvents = (events: ReadonlyArray<SourceEvent>, mask: Mask): ReadonlyArray<SourceEvent> =>
  events.map((event) => {
    const { cursor, index, interests, time, sample } = event
    const fields = () => maskThrown(mask, () => event.fields())
    return { cursor, index, interests, time, fields, ...(sample !== undefined && { sample }) }
  })

const maskReasons = (reasons: ReadonlyMap<string, string>, mask: Mask) =>
  new Map(Array.from(reasons, ([interest, reason]) => [interest, mask(reason)]))

/** The members of a batch or of a rechecked piece that say why something was not read, masked. */
const maskedGaps = ({ pending, skipped }: Pick<SourceBatch, "pending" | "skipped">, mask: Mask) => ({
  ...(pending && { pending: maskReasons(pending, mask) }),
  ...(skipped && { skipped: mask(skipped) }),
})

const maskBatch = (batch: SourceBatch, mask: Mask): SourceBatch =>
  replacing(batch, {
    ...maskedGaps(batch, mask),
    events: maskEvents(batch.events, mask),
    ...(batch.ruledOut && { ruledOut: maskEvents(batch.ruledOut, mask) }),
    ...(batch.hashOf && { hashOf: (primary) => maskThrown(mask, () => batch.hashOf!(primary)) }),
    ...(batch.searching && { searching: maskReasons(batch.searching, mask) }),
    ...(batch.caveats && { caveats: maskReasons(batch.caveats, mask) }),
    ...(batch.decoding && { decoding: mask(batch.decoding) }),
  })

const maskLateBatch = (batch: LateBatch, mask: Mask): LateBatch =>
  replacing(batch, {
    events: maskEvents(batch.events, mask),
    ...(batch.fingerprint && { fingerprint: (event) => maskThrown(mask, () => batch.fingerprint!(event)) }),
    ...(batch.onOutdated && { onOutdated: () => maskThrown(mask, () => batch.onOutdated!()) }),
    ...(batch.reasonIfIgnored && { reasonIfIgnored: mask(batch.reasonIfIgnored) }),
  })

const maskWaiting = <Request extends Pick<SourceRun<unknown>, "waiting">>(request: Request, mask: Mask): Request => ({
  ...request,
  ...(request.waiting && { waiting: (reason: string | null) => request.waiting!(mask(reason)) }),
})

const maskRun = (run: SourceRun<unknown>, mask: Mask): SourceRun<unknown> => ({
  ...maskWaiting(run, mask),
  emit: (batch) => run.emit(maskBatch(batch, mask)),
  late: (batch) => run.late(maskLateBatch(batch, mask)),
  trouble: (reason) => run.trouble(mask(reason)),
  ...(run.polled && { polled: (poll) => run.polled!(maskHead(poll, mask)) }),
  ...(run.report && { report: (finding) => run.report!(mask(finding)) }),
})

/** Masks what a source's hooks return and report. */
export const maskSource = (source: Source<unknown>, mask: Mask): Source<unknown> => ({
  ...source,
  run: (run) => Effect.map(source.run(maskRun(run, mask)), mask),
  scan: (range) => Stream.map(source.scan(maskWaiting(range, mask)), (batch) => maskBatch(batch, mask)),
  ...(source.head && { head: Effect.map(source.head, (head) => maskHead(head, mask)) }),
  ...(source.locate && {
    locate: (...args) => Effect.map(source.locate!(...args), (located) => maskLocated(located, mask)),
  }),
  ...(source.transaction && {
    transaction: (...args) => Effect.map(source.transaction!(...args), (facts) => maskTransaction(facts, mask)),
  }),
  ...(source.recheck && {
    recheck: (request) =>
      Stream.map(source.recheck!(request), (piece) =>
        mask({ ...piece, ...maskedGaps(piece, mask), batch: piece.batch && maskLateBatch(piece.batch, mask) }),
      ),
  }),
  ...(source.inspect && {
    inspect: (...args) =>
      Effect.map(source.inspect!(...args), (found) => ({ ...found, notes: mask([...found.notes]) })),
  }),
})
