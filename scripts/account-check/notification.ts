/** The fields that we read from the message that CloudWatch sends to the alarm topic. */
export interface AlarmNotification {
  readonly AlarmName: string
  readonly NewStateValue: string
  readonly NewStateReason: string
  readonly StateChangeTime: string
}

export function parseNotification(body: string): AlarmNotification {
  const fields = JSON.parse(body) as Partial<AlarmNotification>
  return { AlarmName: '', NewStateValue: '', NewStateReason: '', StateChangeTime: '', ...fields }
}

/** Includes the reason, which shows the data points or says that somebody set the state manually. */
export const formatNotification = ({ AlarmName, NewStateValue, NewStateReason }: AlarmNotification): string =>
  `${AlarmName} changed to ${NewStateValue}: ${NewStateReason}`
