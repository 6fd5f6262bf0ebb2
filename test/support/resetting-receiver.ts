import { isAfter } from "../../core/model/cursor.ts"
import { accepted, type Held, type Place } from "./consumer.ts"
import type { Received } from "./receiver.ts"

/** The accepted messages to a path, without those whose delivery id came before. */
export const messagesAt = (requests: ReadonlyArray<Received>, path: string): ReadonlyArray<any> => {
  const seen = new Set<string>()
  return accepted(requests)
    .filter((request) => request.path === path)
    .filter(({ headers }) => !seen.has(headers["webhook-id"]!) && seen.add(headers["webhook-id"]!))
    .map(({ body }) => JSON.parse(body.toString()))
}

/** What a receiver of logs holds if it deduplicates and understands resets, as the documentation describes. */
export const heldAt = (requests: ReadonlyArray<Received>, path: string): Held => {
  const held = new Map<string, Place>()
  for (const message of messagesAt(requests, path)) {
    if (message.type === "match") {
      const { block, log } = message.event
      held.set(message.id, {
        monitor: message.monitor,
        block: Number(block.number),
        hash: block.hash,
        index: Number(log.index),
      })
    } else if (message.type === "retracted") {
      held.delete(message.match_id)
    } else {
      for (const [id, { block, index }] of held) {
        if (isAfter({ primary: block, secondary: 1_048_576 + index }, message.after)) held.delete(id)
      }
    }
  }
  return held
}
