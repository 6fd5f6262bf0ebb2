import { useEffect } from "react"
import { follow } from "../api/follow.ts"
import { graphql } from "../api/graphql.ts"
import { refresh } from "../api/queries.ts"

const CHANGES = graphql(`
  subscription Changes {
    changes {
      kind
    }
  }
`)

/** The least time between two refreshes, in ms. */
const REFRESH_MS = 2_000

/**
 * The budget of refreshes. After a burst, each must be earned by waiting, so that a flapping resource does not load the
 * server.
 */
const ALLOWANCE = { burst: 10, earnedMs: 10_000 }

/** Reads the visible queries again whenever the server reports a change. It also reports one after each connection. */
export const useRefreshOnChanges = (): void =>
  useEffect(() => {
    let isDue = false
    let savedMs = ALLOWANCE.burst * ALLOWANCE.earnedMs
    const markDue = () => void (isDue = true)
    const timer = setInterval(() => {
      savedMs = Math.min(savedMs + REFRESH_MS, ALLOWANCE.burst * ALLOWANCE.earnedMs)
      if (!isDue || document.hidden || savedMs < ALLOWANCE.earnedMs) return
      savedMs -= ALLOWANCE.earnedMs
      isDue = false
      void refresh({ cancelRefetch: false })
    }, REFRESH_MS)
    // After an error, the queries show what is wrong.
    const stop = follow(CHANGES, () => ({}), { onData: markDue, onError: markDue })
    return () => {
      clearInterval(timer)
      stop()
    }
  }, [])
