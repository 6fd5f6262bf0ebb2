import { Layer, Record } from "effect"
import { Feed } from "../services/feed.ts"
import type { StreamOptions } from "../streams/request.ts"

const FIRST_BLOCK = 1

const onTestChain = (from: StreamOptions["from"]): StreamOptions["from"] => {
  if (typeof from === "string") return from
  return typeof from === "number" ? FIRST_BLOCK : Record.map(from, () => FIRST_BLOCK)
}

/**
 * Lets a Stream from a block begin with the test's chain, as a network with a `start` does. The program names a block of the
 * real chain, which the test would never reach.
 */
export const layerTestFeed: Layer.Layer<Feed, never, Feed> = Layer.effect(
  Feed,
  Feed.useSync((feed) =>
    Feed.of({ ...feed, follow: (request) => feed.follow({ ...request, from: onTestChain(request.from) }) }),
  ),
)
