import { useSyncExternalStore } from "react"

/** A value that lives outside React. */
export class Store<A> {
  #value: A
  readonly #listeners = new Set<() => void>()

  constructor(value: A) {
    this.#value = value
  }

  readonly get = (): A => this.#value

  set(value: A): void {
    if (Object.is(value, this.#value)) return
    this.#value = value
    for (const listener of this.#listeners) listener()
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }
}

export const useStore = <A>({ subscribe, get }: Store<A>): A => useSyncExternalStore(subscribe, get)
