import type { EntityManager } from "@mikro-orm/core"
import { READ_ONLY } from "./error.ts"
import type { NativeClient, PooledClient } from "./native.ts"

export interface PoolEvents {
  on(event: "acquire", listener: (client: PooledClient) => void): unknown
  on(event: "release", listener: (error: unknown, client: PooledClient) => void): unknown
}

const watched = new WeakSet<PoolEvents | PooledClient>()
const closing = new WeakSet<PoolEvents | PooledClient>()

/**
 * Calls a listener when the server refuses a write because it is read-only. After a failover, the old primary may keep its
 * sockets open, and only a new connection reaches the new one.
 */
export const onReadOnly = (client: NativeClient, listener: (error: unknown) => void): void => {
  client.connection.on("errorMessage", (error) => {
    if (error.code === READ_ONLY) listener(error)
  })
}

/** Makes a pool close each connection that was found to be read-only, when it gets it back. */
export const closeReadOnlyClients = (pool: PoolEvents): void => {
  if (closing.has(pool)) return
  closing.add(pool)
  const readOnly = new WeakSet<PooledClient>()
  pool.on("acquire", (client) => {
    // The native bindings of pg have no such connection.
    if (closing.has(client) || client.connection === undefined) return
    closing.add(client)
    onReadOnly(client, () => readOnly.add(client))
  })
  pool.on("release", (_, client) => {
    if (readOnly.delete(client)) void client.end()
  })
}

/**
 * Makes a pool take back each connection that breaks while it is in use. A transaction of MikroORM never releases its
 * connection if BEGIN or ROLLBACK fails, so each such failure would shrink the pool until nothing can be stored.
 */
export const releaseBrokenClients = (pool: PoolEvents): void => {
  if (watched.has(pool)) return
  watched.add(pool)
  closeReadOnlyClients(pool)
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

/** Does the same for the pool of a program's own ORM. MikroORM has none to give if the program has made the dialect itself. */
export const watchPoolOf = (em: EntityManager): Promise<void> => {
  const connection = em.getConnection() as unknown as { getNativeClient(): Promise<PoolEvents> }
  return connection.getNativeClient().then(releaseBrokenClients, () => {})
}
