import { graphql, type ResultOf } from "../../api/graphql.ts"

export const SinkDefinition = graphql(`
  fragment SinkDefinition on Sink {
    id
    module
    revision
    seed
    config
    buffer
    concurrency
    resets
    retry {
      maxAttempts
      initialBackoffMs
      maxBackoffMs
    }
    throttle {
      maxDeliveries
      windowMs
    }
    aggregate {
      maxBatch
      windowMs
    }
  }
`)

export type SinkDefinition = ResultOf<typeof SinkDefinition>
