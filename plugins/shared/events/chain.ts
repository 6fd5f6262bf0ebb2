/* Presents a stream's positions as the chain that the follower of blocks reads. */
import { Effect } from "effect"
import type { InterestSet, Resume, SourceError } from "../../../core/plugin/index.ts"
import { nextOf, SourceUnavailable } from "../../../core/plugin/index.ts"
import type { BlockChain, ChainHead, ReadBlock } from "../blocks/chain.ts"
import type { Selector } from "../blocks/written/selection.ts"
import type { CorrectionFinder } from "./corrections.ts"
import type { RenderEvent, SelectEvents } from "./event.ts"
import { type Corrections, NO_PAGE, type Position } from "./pages.ts"
import type { Reads } from "./reads.ts"

export interface EventStream {
  readonly reads: Reads
  readonly corrections: Corrections
  readonly select: SelectEvents
  readonly render: RenderEvent
}

const emptyAt = (number: number, corrections: Corrections): Position => ({
  number,
  hash: corrections === undefined ? `${number}` : NO_PAGE,
  parent: null,
  time: null,
  events: [],
})

/** Returns the next positions of a range, and at least one. If the range ends without a page, an empty position ends it. */
const between = Effect.fnUntraced(function* ({ reads, corrections }: EventStream, from: number, to: number) {
  const positions = yield* reads.after(from - 1, to - from + 1)
  if (corrections === "forks") {
    if (positions.length > 0) return positions
    return yield* new SourceUnavailable({ reason: `the plugin's after: it has no page at position ${from}` })
  }
  const within = positions.filter(({ number }) => number <= to)
  const mayGoOn = positions.length > 0 && within.length === positions.length
  return mayGoOn || within.at(-1)?.number === to ? within : [...within, emptyAt(to, corrections)]
})

const blockOf = ({ select }: EventStream, position: Position, interests: InterestSet<Selector>): ReadBlock => {
  const { number, hash, time, parent } = position
  const linked = parent === null ? null : { primary: number - 1, hash: parent }
  return { primary: number, hash, time, parent: linked, events: select(position, interests) }
}

/** The newest position. Without the plugin's `latest`, the whole stream is read for it, and a retry goes on where that failed. */
const newestOf = ({ after, latest }: Reads): Effect.Effect<number, SourceError> => {
  let known = -1
  return (
    latest ??
    Effect.gen(function* () {
      for (let read = yield* after(known); read.length > 0; read = yield* after(known)) known = read.at(-1)!.number
      return known
    })
  )
}

const headAt = (latest: number, confirmations: number): ChainHead => ({
  latest,
  confirmed: latest - confirmations,
  // A fork counts only once it is longer, so the position of the head can stand for its hash.
  hash: `${latest}`,
  orphanedFrom: undefined,
})

/** The chain that scans and rechecks read. */
export const chainOf = (stream: EventStream, confirmations: number): BlockChain<Selector> => {
  const { reads, corrections } = stream
  const blockAt = (primary: number) =>
    Effect.map(between(stream, primary, primary), ([found]) => {
      // The first page of a stream with forks may lie after the position.
      const { hash, time } = found!.number === primary ? found! : emptyAt(primary, corrections)
      return { primary, hash, time }
    })
  return {
    isStream: corrections !== "forks",
    head: Effect.map(newestOf(reads), (latest) => headAt(latest, confirmations)),
    read: Effect.fnUntraced(function* (from, to, interests) {
      const blocks = (yield* between(stream, from, to)).map((position) => blockOf(stream, position, interests))
      if (corrections !== undefined) return blocks
      // Each block costs a stored anchor, which a stream that never changes needs only for what it has found.
      return blocks.filter(({ events }, i) => events.length > 0 || i === blocks.length - 1)
    }),
    blockAt,
    findsMissed: false,
    noteEmitted: undefined,
    isOrphaned:
      corrections === "forks"
        ? ({ primary, hash }) => Effect.map(blockAt(primary), (now) => now.hash !== hash)
        : undefined,
  }
}

/**
 * Finds the head of a stream without `latest`, by reading one answer further with each poll. The poll's own read then
 * gets that answer, so a backlog is read once, unless `confirmations` keep that read behind the head.
 */
const lookingAhead = (reads: Reads, cursor: number, confirmations: number) => {
  let known = cursor
  let ahead: { readonly after: number; readonly positions: ReadonlyArray<Position> } | undefined
  const head = Effect.gen(function* () {
    ahead = undefined
    const positions = yield* reads.after(known)
    ahead = { after: known, positions }
    known = positions.at(-1)?.number ?? known
    return { ...headAt(known, confirmations), hasMore: positions.length > 0 }
  })
  const after: Reads["after"] = (position, wanted) =>
    ahead?.after === position ? Effect.succeed(ahead.positions) : reads.after(position, wanted)
  return { head, reads: { ...reads, after } }
}

/**
 * The chain that one run follows.
 *
 * @param finder set if the stream's `corrections` is a number
 */
export const followedChain = (
  stream: EventStream,
  confirmations: number,
  resume: Resume,
  finder: CorrectionFinder | undefined,
): BlockChain<Selector> => {
  const { reads, corrections } = stream
  const ahead = reads.latest === undefined ? lookingAhead(reads, nextOf(resume.cursor) - 1, confirmations) : undefined
  const plain = chainOf({ ...stream, reads: ahead?.reads ?? reads }, confirmations)
  const chain = { ...plain, head: ahead?.head ?? plain.head }
  if (finder === undefined) return chain
  const trouble =
    resume.depth < finder.distance
      ? `its plugin corrects up to ${finder.distance} positions, but only ${resume.depth} are compared; raise the network's journal depth`
      : null
  const start = resume.start === null ? 0 : nextOf(resume.start)
  return {
    ...chain,
    head: Effect.map(chain.head, (head) => ({ ...head, trouble })),
    // Only what lies after the oldest anchor is known, so the first position that is read gets one, even without a page.
    read: (from, to, interests, last) =>
      Effect.map(chain.read(from, to, interests, last), (blocks) =>
        last === undefined && blocks[0]!.primary > from
          ? [blockOf(stream, emptyAt(from, corrections), interests), ...blocks]
          : blocks,
      ),
    findCorrection: (anchors, last, { latest }) => finder.find({ anchors, start, last, latest }),
  }
}
