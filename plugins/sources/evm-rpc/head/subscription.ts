import { Effect } from "effect"
import type { SubscriptionListener } from "../rpc/subscription.ts"
import { isWordHex, readHash, readObject, readQuantity } from "../wire/values.ts"
import type { AnnouncedHead, HeadAnnouncements } from "./announcements.ts"

/** A header is a few kilobytes; some chains put much into `extraData`. */
const MAX_BYTES = 256 * 1024

/** Each announcement is handled at once, so few are ever queued. */
const MAX_WAITING = 256

const readHead = (result: unknown): AnnouncedHead => {
  const head = readObject(result, "a block")
  return {
    number: readQuantity(head["number"], "the number of a block"),
    hash: readHash(head["hash"], "the hash of a block"),
    parentHash: isWordHex(head["parentHash"]) ? head["parentHash"].toLowerCase() : null,
  }
}

/** Passes the notifications of a `newHeads` subscription to `announcements`. */
export const headListener = (announcements: HeadAnnouncements): SubscriptionListener<AnnouncedHead> => ({
  what: "new blocks",
  otherwise: "new blocks are found by polling until it is back",
  subscriptions: [["newHeads"]],
  maxBytes: MAX_BYTES,
  maxWaiting: MAX_WAITING,
  read: readHead,
  receive: (head) => Effect.sync(() => announcements.announce(head)),
  opened: () => announcements.opened(),
  closed: () => announcements.closed(),
  proof: announcements.proof,
  silence: announcements.silence,
})
