import { Pool } from "pg"

/**
 * A pool that ignores the errors of its idle connections. `pool.end()` resolves before they have closed, so dropping
 * the database right afterwards can still make the pool emit an error, and an unheard one fails the whole run.
 */
export const newPool = (connectionString: string | undefined, max?: number): Pool =>
  new Pool({ connectionString, max }).on("error", () => {})
