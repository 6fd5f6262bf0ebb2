import type { PooledClient } from "./native.ts"

export interface PoolEvents {
  on(event: "acquire", listener: (client: PooledClient) => void): unknown
  on(event: "release", listener: (error: unknown, client: PooledClient) => void): unknown
}

const watched = new WeakSet<PoolEvents | PooledClient>()

/**
 * Makes a pool take back each connection that breaks while it is in use. A transaction of MikroORM never releases its
 * connection if BEGIN or ROLLBACK fails, so each such failure would shrink the pool until nothing can be stored.
 */
export const releaseBrokenClients = (pool: PoolEvents): void => {
  if (watched.has(pool)) return
  watched.add(pool)
  const inUse = new WeakSet<PooledClient>()
  pool.on("release", (_, client) => inUse.delete(client))
  // A program's pool may have connected its clients before this call.
  pool.on("acquire", (client) => {
    inUse.add(client)
    if (watched.has(client)) return
    watched.add(client)
    client.on("end", () => {
      if (!inUse.has(client)) return
      client.release(true)
      // Its user may still release it, and the pool throws at a second release.
      client.release = () => {}
    })
  })
}
