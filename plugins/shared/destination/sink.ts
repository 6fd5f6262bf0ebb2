/* Makes a sink of a service's calls: decides what is posted, edited, replied to and combined. */
import { Array, Clock, Effect, type Schema } from "effect"
import type { Delivery, DeliveryError, DeliveryItem, Json, Sink, SinkCheck } from "../../../core/plugin/index.ts"
import { Permanent, Transient } from "../../../core/plugin/index.ts"
import { type Card, cardOf } from "./card.ts"
import { cardOfStory, combined, corrected, isCorrection, storiesOf, type Story } from "./combine.ts"
import { MAX_WAIT_MS, type Rate } from "./rate.ts"
import { type Kind, shareOf } from "./share.ts"
import { type Original, receiptsOf } from "./receipt.ts"

export interface Post<Id> {
  readonly card: Card
  /** Set after the service has refused the formatted card. */
  readonly plain: boolean
  /** The message that this one corrects, to be replied to. */
  readonly parent: Id | null
  /** What the message is about. Null for a combined one. */
  readonly item: DeliveryItem | null
}

/** A service's calls. Each runs within `rate.spend`, and fails with `Permanent` or `TooLarge` if that message is refused. */
export interface Channel<Id extends Json> {
  readonly rate: Rate
  /** Where messages go. After it changes, earlier messages are no longer edited or replied to. */
  readonly address: string
  /** What identifies a posted message. */
  readonly id: Schema.Decoder<Id>
  /** Returns null if the service gives no id. */
  readonly post: (post: Post<Id>) => Effect.Effect<Id | null, DeliveryError>
  readonly edit?: (id: Id, card: Card, plain: boolean) => Effect.Effect<void, DeliveryError>
  readonly check: Effect.Effect<SinkCheck>
}

/** Lets the rest of a block join the next message. */
const AFTER_COMBINED_MS = 1_000

/** A network's lease, and so its take-over, lasts twice as long as the longest attempt. */
export const TIMEOUT_MS = 15_000

interface Told<Id> {
  readonly story: Story
  readonly original: Original<Id> | null
}

/** The items of a delivery. Only a caller other than the runtime can leave them out. */
export const itemsOf = ({ items }: Delivery): Effect.Effect<ReadonlyArray<DeliveryItem>, DeliveryError> =>
  items ?? Effect.fail(new Permanent({ reason: "the delivery has no items, and a destination sends nothing else" }))

const isRefusal = (failure: DeliveryError): boolean =>
  failure._tag === "TooLarge" || (failure._tag === "Permanent" && failure.gone !== true)

export const channelSink = <Id extends Json>(channel: Channel<Id>): Sink => {
  const { rate } = channel
  const receipts = receiptsOf(channel.address, channel.id)
  const originalOf = (item: DeliveryItem) => (isCorrection(item) ? receipts.read(item.receipt) : null)
  const isEditable = (original: Original<Id> | null) => original?.card !== undefined && channel.edit !== undefined
  /** The notes of the edits since the last post, by message. A retry goes on where the failed attempt stopped. */
  const edited = new Map<string, string | null>()
  let edits = 0
  /** The card whose formatting was refused last. Its retry must not spend the rate on that again. */
  let refused: string | null = null
  /** Since when each network has been working off its backlog in parts. */
  const behindSince = new Map<string, number>()

  /** Returns false if the service refuses, as for a message that is deleted or too old. */
  const edit = (id: Id, card: Card) =>
    channel.edit!(id, card, false).pipe(
      Effect.catchIf(
        (failure) => failure._tag === "TooLarge",
        () => channel.edit!(id, card, true),
      ),
      Effect.map(() => {
        edited.set(JSON.stringify(id), card.note)
        edits++
        return true
      }),
      Effect.catchIf(isRefusal, ({ reason }) =>
        Effect.as(Effect.logInfo(`a message was not edited: ${reason}`), false),
      ),
    )

  /** Edits one original, and as many more as leave time for a post, the critical ones first. Returns those that are up to date. */
  const editAll = Effect.fnUntraced(function* (told: ReadonlyArray<Told<Id>>) {
    const deadline = (yield* Clock.currentTimeMillis) + MAX_WAIT_MS
    const done = new Set<Id>()
    let tried = 0
    const isCritical = ({ original }: Told<Id>) => Number(original?.card?.severity === "critical")
    for (const { story, original } of told.toSorted((a, b) => isCritical(b) - isCritical(a))) {
      if (original === null || !isEditable(original)) continue
      const card = corrected(original.card!, story)
      if (card === null || edited.get(JSON.stringify(original.id)) === card.note) done.add(original.id)
      else if (tried++ > 0 && (yield* Clock.currentTimeMillis) + rate.waitFor(2) > deadline) break
      else if (yield* edit(original.id, card)) done.add(original.id)
    }
    return done
  })

  const post = (card: Card, parent: Id | null, item: DeliveryItem | null) => {
    const text = JSON.stringify(card)
    const plain = Effect.suspend(() => channel.post({ card, plain: true, parent: null, item }))
    if (text === refused) return plain
    return Effect.catchIf(channel.post({ card, plain: false, parent, item }), isRefusal, ({ reason }) => {
      refused = text
      return Effect.andThen(Effect.logWarning(`a message is sent as plain text: ${reason}`), plain)
    })
  }

  /** Posts exactly one message, and does so last. Edits can be repeated, so a failure leaves nothing half done. */
  const send = Effect.fnUntraced(function* (items: ReadonlyArray<DeliveryItem>) {
    const stories = storiesOf(items)
    if (stories.length === 0) return
    const told = stories.map((story): Told<Id> => ({ story, original: originalOf(story[0]) }))
    const upToDate = yield* editAll(told)
    // An original that could not be edited may be gone.
    const parents = told.map(({ original }) =>
      original !== null && (!isEditable(original) || upToDate.has(original.id)) ? original.id : null,
    )
    const parent = new Set(parents.map((id) => JSON.stringify(id))).size === 1 ? parents[0]! : null
    const isSingle = stories.length === 1
    const card = isSingle ? cardOfStory(stories[0]!) : combined(stories)
    const isShort = isSingle && parent !== null && upToDate.has(parent)
    const id = yield* post(isShort ? { ...card, fields: [] } : card, parent, isSingle ? stories[0]![0] : null)
    edited.clear()
    refused = null
    behindSince.delete(items[0]!.message.network)
    if (!isSingle) rate.pause(AFTER_COMBINED_MS)
    if (id === null) return
    for (const [i, story] of stories.entries()) {
      const [first] = story
      const last = Array.lastNonEmpty(story)
      // Later corrections go to this message, unless an earlier one is still there for them.
      if (isCorrection(first) && (last.reopens === undefined || parents[i] !== null)) continue
      const isOwn = isSingle && first.matches.length <= 1
      yield* (isCorrection(first) ? last : first).keep(receipts.write(isOwn ? { id, card: cardOf(last.reopens ?? first.message) } : { id }))
    }
  })

  const kindOf = ([item]: ReadonlyArray<DeliveryItem>): Kind => {
    const original = item === undefined ? null : originalOf(item)
    return original === null ? "new" : isEditable(original) ? "edit" : `reply to ${JSON.stringify(original.id)}`
  }

  const deliverMany: Sink["deliverMany"] = Effect.fnUntraced(function* (backlog) {
    const deliveries: Array<ReadonlyArray<DeliveryItem>> = []
    for (const { delivery } of backlog) {
      const items = yield* deliveries.length === 0
        ? itemsOf(delivery)
        : Effect.orElseSucceed(itemsOf(delivery), () => null)
      if (items === null) break
      deliveries.push(items)
    }
    const items = deliveries.flat()
    const network = items[0]?.message.network ?? ""
    const now = yield* Clock.currentTimeMillis
    const since = behindSince.get(network) ?? now
    const isUrgent = items.some((item) => !isCorrection(item) && item.message.severity === "critical")
    const count = shareOf({ kinds: deliveries.map(kindOf), isUrgent, behindMs: now - since }, rate)
    const editsBefore = edits
    // Only after a plain `Transient` does the runtime assume that people may have seen more than the first delivery.
    yield* Effect.mapError(send(deliveries.slice(0, count).flat()), (failure) =>
      count > 1 && edits > editsBefore ? new Transient({ reason: failure.reason }) : failure,
    )
    if (count < deliveries.length) behindSince.set(network, since)
    return count
  })

  return {
    timeoutMs: TIMEOUT_MS,
    ready: rate.ready,
    check: channel.check,
    deliver: (_, delivery) => Effect.flatMap(itemsOf(delivery), send),
    deliverMany,
  }
}
