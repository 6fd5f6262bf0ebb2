/** Waits for a promise, or returns undefined after `ms`. That is real time, so a test's clock cannot make the wait endless. */
export const inTime = <A>(work: Promise<A>, ms: number): Promise<A | undefined> => {
  const { promise, resolve } = Promise.withResolvers<undefined>()
  const timer = setTimeout(resolve, ms, undefined)
  return Promise.race([work, promise]).finally(() => clearTimeout(timer))
}
