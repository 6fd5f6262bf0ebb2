import { FaultAlertEntity } from "./alerts.ts"
import {
  DerivationEntity,
  MonitorEntity,
  NetworkEntity,
  RouteEntity,
  SeedEntity,
  SilenceEntity,
  SinkEntity,
  WatchEntity,
} from "./resources.ts"
import { CounterEntity, GateHitEntity } from "./rows.ts"

/**
 * The entities that are passed to an `EntityManager`. The others only name the columns of plain SQL, and MikroORM would
 * take a millisecond to discover each whenever a database opens.
 */
export const managedEntities = [
  NetworkEntity,
  MonitorEntity,
  SinkEntity,
  RouteEntity,
  SilenceEntity,
  WatchEntity,
  DerivationEntity,
  SeedEntity,
  GateHitEntity,
  CounterEntity,
  FaultAlertEntity,
]
