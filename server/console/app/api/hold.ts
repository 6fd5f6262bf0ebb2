import { graphql, type ResultOf } from "./graphql.ts"
import { useApi } from "./queries.ts"

const HOLD = graphql(`
  query Hold {
    hold {
      cause
      payouts
      networks
      text
      steps
    }
  }
`)

export type Hold = NonNullable<ResultOf<typeof HOLD>["hold"]>

/** What waits because the database is in doubt. The components of a page share one request. */
export const useHold = ({ enabled = true } = {}) => useApi(HOLD, {}, { everyMs: 5_000, enabled })
