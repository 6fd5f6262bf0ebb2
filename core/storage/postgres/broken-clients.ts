import type { PooledClient } from "./native.ts"

interface PoolEvents {
  on(event: "connect" | "acquire", listener: (client: PooledClient) => void): unknown
  on(event: "release", listener: (error: unknown, client: PooledClient) => void): unknown
}

/**
 * Makes a pool take back each connection that breaks while it is in use. A transaction of MikroORM never releases its
 * connection if BEGIN or ROLLBACK fails, so each such failure would shrink the pool until nothing can be stored.
 */
export const releaseBrokenClients = (pool: PoolEvents): void => {
  const inUse = new WeakSet<PooledClient>()
  pool.on("acquire", (client) => inUse.add(client))
  pool.on("release", (_, client) => inUse.delete(client))
  pool.on("connect", (client) =>
    client.on("end", () => {
      if (!inUse.has(client)) return
      client.release(true)
      // Its user may still release it, and the pool throws at a second release.
      client.release = () => {}
    }),
  )
}
