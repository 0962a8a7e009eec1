//! The forms of commands on hash fields that expire (DV-82). `condition` is replaced by NX, XX, GT or LT.

pub(in crate::differential) const EXPIRING_FIELDS: &str = "
COPY hash hash REPLACE
DEBUG DIGEST-VALUE hash
DUMP hash
HDEL hash field
HEXPIRE hash seconds FIELDS 1 field
HEXPIREAT hash at FIELDS 2 field field
HEXPIREAT hash at condition FIELDS 2 field field
HEXPIRETIME hash FIELDS 2 field field
HGET hash field
HGETALL hash
HGETDEL hash FIELDS 2 field field
HGETEX hash EX seconds FIELDS 1 field
HGETEX hash FIELDS 2 field field
HGETEX hash PERSIST FIELDS 2 field field
HGETEX hash PXAT at-ms FIELDS 2 field field
HINCRBY hash field index
HINCRBYFLOAT hash field float
HPERSIST hash FIELDS 2 field field
HPEXPIRE hash ms FIELDS 1 field
HPEXPIREAT hash at-ms FIELDS 3 field field field
HPEXPIREAT hash at-ms condition FIELDS 1 field
HPEXPIRETIME hash FIELDS 3 field field field
HPTTL hash FIELDS 2 field field
HSET hash field index field index field index
HSET hash field index field index field index
HSET hash field value
HSETEX hash EXAT at FIELDS 2 field index field value
HSETEX hash FIELDS 1 field index
HSETEX hash FNX PX ms FIELDS 1 field index
HSETEX hash FXX KEEPTTL FIELDS 2 field index field index
HSETEX hash condition PXAT at-ms FIELDS 1 field index
HSETNX hash field index
HTTL hash FIELDS 2 field field
MSETEX 1 key index EX seconds
MSETEX 2 key index key index NX EXAT 4102444800
MSETEX 2 key index key index XX KEEPTTL
OBJECT ENCODING hash
RENAME hash hash
SET key index
";
