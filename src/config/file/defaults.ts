/** The defaults of a new cluster. */
export const clusterDefaults = {
  minCapacity: 0.5,
  /** 8 GiB of memory. */
  maxCapacity: 4,
  engine: 'aurora-postgresql',
  deletionProtection: 'on',
  logicalReplication: 'off',
  backupRetentionDays: 7,
} as const
