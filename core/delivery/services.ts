import type { Storage } from "../storage/storage.ts"
import type { OwnedNetwork } from "./owned-network.ts"
import type { Resenders } from "./senders.ts"

/** The services that delivering needs, with or without a pipeline. */
export type DeliveryServices = Storage | OwnedNetwork | Resenders
