# Compares the parts of own_parts.py with CoCon on the demo's videos; the command is in that file.
plugins: [own_parts.py]
views: [rgb, edges]

datasets:
  # For your own videos: {kind: folder, recipe: own, shards: 1, videos: videos/, table: videos.csv}
  own: {kind: demo, recipe: own, shards: 1, root: data/own, train_subjects: 4, test_subjects: 2, takes: 1, size: 96}

ablations:
  own: {dataset: own, pretrainings: [random, cocon, cpc_vicreg], protocols: [linear], seeds: 1}

recipes:
  own:
    extraction:
      fps: 8
      rgb: {short_side: 48}
      edges:
        canny: {low: 40}
    clip: {blocks: 4, frames_per_block: 4, stride: 1, predicted_blocks: 1, crop: {rgb: 32}, framing: whole}
    network:
      encoder: transformer
      features: 64
      transformer: {depth: 2}
    pretraining:
      stage1: {steps: 50, batch_size: 8}
      stage2: {steps: 150, batch_size: 8}
      schedule: cosine
      validation_fraction: 0
      loss:
        temperature: 0.07
        cooperation: 1
        vicreg: {weight: 0.1}
    evaluation:
      pretrainings: [random, cpc_vicreg]   # the model gets the last one
      protocols: [linear]
