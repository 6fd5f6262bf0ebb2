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

/** The least time between two refreshes, in ms, so that a flapping resource does not load the server. */
const REFRESH_MS = 2_000

/** Reads the visible queries again whenever the server reports a change. It also reports one after each connection. */
export const useRefreshOnChanges = (): void =>
  useEffect(() => {
    let isDue = false
    const markDue = () => void (isDue = true)
    const timer = setInterval(() => {
      if (!isDue || document.hidden) return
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
