/* What `server` may import of this layer. */
export { Cluster, type Server } from "./cluster.ts"
export { checkSecret, type ClusterOptions, parseAddress, parseListen } from "./options.ts"
