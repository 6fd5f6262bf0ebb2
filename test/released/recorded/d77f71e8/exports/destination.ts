export type {
  Card,
  Destination,
  DestinationPlugin,
  DestinationTools,
  defanged,
  fitted,
  plainText,
} from "blockwatcher/plugin/destination"
