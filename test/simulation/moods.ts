/** The probability of each fault, from 0 to 1. */
export interface Moods {
  readonly sink: {
    readonly transient: number
    readonly rateLimited: number
    readonly permanent: number
    /** A digest is refused for its size. */
    readonly tooLarge: number
    /** A sink accepts a delivery but reports a failure. */
    readonly unknown: number
    readonly slow: number
  }
  /** A write is refused, or late. */
  readonly storage: { readonly refused: number; readonly late: number }
  readonly rpc: { readonly failing: number }
}

export const calm: Moods = {
  sink: { transient: 0, rateLimited: 0, permanent: 0, tooLarge: 0, unknown: 0, slow: 0 },
  storage: { refused: 0, late: 0 },
  rpc: { failing: 0 },
}

/** All sinks are down. */
export const away: Moods = { ...calm, sink: { ...calm.sink, transient: 1 } }
