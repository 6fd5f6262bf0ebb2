import { AppliedMatchEntity, KnownActionEntity } from "./actions.ts"
import { SourceAnswerEntity } from "./answers.ts"
import { ActionDeliveryEntity, EventEntity, HandledDeliveryEntity, ProviderCallEntity, RunEntity } from "./events.ts"
import { ListEntryEntity, ListMarkEntity } from "./lists.ts"
import { MonitorEntity, NetworkEntity, RouteEntity, SeedEntity, SilenceEntity, SinkEntity } from "./resources.ts"
import {
  AnchorEntity,
  CounterEntity,
  DeadLetterCountEntity,
  DeliveryEntity,
  FeedTrimEntity,
  GateHitEntity,
  InvalidationEntity,
  MatchEntity,
  PipelineEntity,
  SourceRecordEntity,
} from "./rows.ts"

/** Every table that MikroORM knows. An explicit list: nothing is discovered from files. */
export const entities = [
  NetworkEntity,
  MonitorEntity,
  SinkEntity,
  RouteEntity,
  SilenceEntity,
  SeedEntity,
  ListEntryEntity,
  ListMarkEntity,
  PipelineEntity,
  MatchEntity,
  DeliveryEntity,
  DeadLetterCountEntity,
  GateHitEntity,
  InvalidationEntity,
  AnchorEntity,
  SourceRecordEntity,
  SourceAnswerEntity,
  FeedTrimEntity,
  CounterEntity,
  EventEntity,
  ActionDeliveryEntity,
  HandledDeliveryEntity,
  ProviderCallEntity,
  RunEntity,
  KnownActionEntity,
  AppliedMatchEntity,
]
