import { Clock, Context } from "effect"
import { TimeSlices } from "../../core/feed/time-slices.ts"
import type { WithServices } from "./services.ts"

const slicesOf = ({ services }: WithServices) => TimeSlices.of(Context.get(services, Clock.Clock))

/** Hands the items of a page to the executor only while readers have time. */
export async function* pacedList<A>(context: WithServices, items: Iterable<A>): AsyncGenerator<A> {
  const slices = slicesOf(context)
  for (const item of items) {
    if (!slices.hasTime()) await new Promise<void>((resolve) => slices.wait(resolve))
    yield item
  }
}

/** The same for a subscription. It is no generator, because that could not be ended while it waits for an item. */
export const paced = <A>(context: WithServices, items: AsyncIterable<A>): AsyncIterableIterator<A> => {
  const slices = slicesOf(context)
  const iterator = items[Symbol.asyncIterator]()
  const inSlice = (result: IteratorResult<A>) =>
    slices.hasTime() ? result : new Promise<IteratorResult<A>>((resolve) => slices.wait(() => resolve(result)))
  return {
    next: () => iterator.next().then(inSlice),
    return: () => iterator.return!(),
    [Symbol.asyncIterator]() {
      return this
    },
  }
}
