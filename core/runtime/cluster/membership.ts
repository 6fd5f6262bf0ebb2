import { Effect } from "effect"
import * as Runner from "effect/cluster/Runner"
import * as RunnerAddress from "effect/cluster/RunnerAddress"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as SqlRunnerStorage from "effect/cluster/SqlRunnerStorage"
import { SqlClient } from "effect/sql/SqlClient"
import { CLUSTER_PREFIX } from "../../storage/backup/tables.ts"
import type { ClusterStorage } from "../../storage/operations/cluster.ts"
import { REVOKE_ON_CLUSTER_TABLES } from "../../storage/postgres/web-roles.ts"
import { formatAddress, type HostPort } from "./options.ts"
import { reconnecting } from "./reconnecting.ts"

const HEARTBEAT = "2 seconds"

/**
 * The settings of effect/cluster, which only registers the servers: leases, and not shards, decide who runs a network.
 * The expiration of shard locks also applies to the servers' heartbeats.
 */
const config = ShardingConfig.layer({ shardLockExpiration: "15 seconds", shardLockDisableAdvisory: true })

/** Keeps this server registered as a runner of effect/cluster, and reports the addresses of all runners. */
export const keepRegistered = (
  storage: ClusterStorage,
  { host, port }: HostPort,
  onMembers: (addresses: ReadonlyArray<string>) => Effect.Effect<void>,
): Effect.Effect<never> =>
  reconnecting(
    storage,
    "keep the database session that finds new servers",
    Effect.fnUntraced(function* (sql, working) {
      const runners = yield* SqlRunnerStorage.make({ prefix: CLUSTER_PREFIX }).pipe(
        Effect.provideService(SqlClient, sql),
        Effect.provide(config),
      )
      yield* sql.unsafe(REVOKE_ON_CLUSTER_TABLES)
      const address = RunnerAddress.make(host, port)
      const register = runners.register(Runner.make({ address, groups: [], weight: 1 }), true)
      // This also deletes the expired rows of other servers.
      const unregister = runners.unregister(address)
      yield* Effect.andThen(unregister, register)
      yield* Effect.addFinalizer(() => Effect.ignore(Effect.timeout(unregister, "250 millis")))
      while (true) {
        const members = (yield* runners.getRunners).map(([runner]) => formatAddress(runner.address))
        yield* Effect.andThen(onMembers(members), working)
        yield* Effect.sleep(HEARTBEAT)
        yield* members.includes(formatAddress(address)) ? runners.refresh(address, []) : register
      }
    }),
  )
