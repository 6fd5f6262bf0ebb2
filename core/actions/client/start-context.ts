/**
 * Returns a function that runs work in the async context of this call. With cls-hooked, which typeorm-transactional uses,
 * the runner inherits the context of a request that wakes it, and a run would join that request's transaction. An
 * `AsyncResource` cannot leave such a context, but the callback of a promise that was made outside it does.
 */
export const keepStartContext = (): (<A>(work: () => PromiseLike<A>) => Promise<A>) => {
  const waiting: Array<() => void> = []
  let wake: () => void
  const serve = () => {
    void new Promise<void>((resolve) => (wake = resolve)).then(serve)
    for (const start of waiting.splice(0)) start()
  }
  serve()
  return (work) =>
    new Promise((resolve) => {
      waiting.push(() => resolve(Promise.try(work)))
      wake()
    })
}
