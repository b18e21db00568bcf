-- Adds the TSIG key for rrdns and a catalog of the customers' zones to a PowerDNS database.
-- It is safe to rerun. Run the last two statements after adding a zone, or put them in a trigger.
-- Keys of other secondaries, and zones that PowerDNS transfers from elsewhere, are not changed.

-- CHANGE: the contents of panel.key
INSERT INTO tsigkeys (name, algorithm, secret)
  SELECT 'panel', 'hmac-sha256', 'SECRET'
  WHERE NOT EXISTS (SELECT 1 FROM tsigkeys WHERE name = 'panel');

-- CHANGE: must match `catalog` in rrdns.yaml
INSERT INTO domains (name, type)
  SELECT 'catalog.panel.example', 'PRODUCER'
  WHERE NOT EXISTS (SELECT 1 FROM domains WHERE name = 'catalog.panel.example');
INSERT INTO records (domain_id, name, type, content, ttl)
  SELECT id, name, 'SOA', 'invalid invalid 1 600 60 1209600 60', 60 FROM domains
  WHERE name = 'catalog.panel.example' AND NOT EXISTS
    (SELECT 1 FROM records WHERE domain_id = domains.id AND type = 'SOA');

UPDATE domains SET type = 'MASTER', catalog = 'catalog.panel.example'
  WHERE type IN ('NATIVE', 'MASTER') AND (catalog IS NULL OR catalog = '');
INSERT INTO domainmetadata (domain_id, kind, content)
  SELECT id, 'TSIG-ALLOW-AXFR', 'panel' FROM domains
  WHERE (catalog = 'catalog.panel.example' OR name = 'catalog.panel.example') AND NOT EXISTS
    (SELECT 1 FROM domainmetadata WHERE domain_id = domains.id AND kind = 'TSIG-ALLOW-AXFR' AND content = 'panel');
